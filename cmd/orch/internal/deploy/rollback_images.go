package deploy

import (
	"iter"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// A service with data keeps its image in a rollback, since an older image may not read newer data. Services that share an image run the
// same code, and a rollback does not give them different versions of it.

// checkWithImage fails if --with-image names a service that no release of history has.
func (rp *rollbackPlanner) checkWithImage(history releaseHistory) error {
	for _, name := range rp.opts.WithImage {
		named := func(s api.ReleasedService) bool { return s.Service.Name == name || s.Service.Job == name }
		has := func(r api.ProjectRelease) bool { return slices.ContainsFunc(r.Services, named) }
		if !slices.ContainsFunc(history, has) {
			return exit.Usagef("--with-image: release %d has no service %.80q", rp.plan.target.Number, name)
		}
	}
	return nil
}

// mayGetImage reports whether job, that of the named service, may run on the data that the job now has written.
func (rp *rollbackPlanner) mayGetImage(service string, job, now api.Job) bool {
	isAccepted := slices.Contains(rp.opts.WithImage, service) || slices.Contains(rp.opts.WithImage, job.Name)
	return isAccepted || job.PinnedImage() == now.PinnedImage()
}

// keepImages marks the services that stay for the sake of their image. It fails if that would split services that share an image. After
// a deploy with --atomic, nobody can be asked, so all of these stay.
func (rp *rollbackPlanner) keepImages(services []*rollbackService, history releaseHistory) error {
	for _, s := range services {
		hasData := s.current.Writes() || s.exists && s.next.Writes() || len(s.imageData) > 0
		// The newer image may have converted the data, so only --with-image lets an older one run on it.
		if hasData && !rp.mayGetImage(s.name, s.target, s.current) {
			s.stays = true
			rp.keptImages = append(rp.keptImages, s.name)
		}
	}

	if rp.opts.Atomic {
		keepGroups(services, history)
		return nil
	}

	var staying, going []string
	for stays, goes := range splits(services, history) {
		staying, going = append(staying, stays.name), append(going, goes.name)
	}
	if len(staying) == 0 {
		return nil
	}

	staying, going = slices.Compact(staying), slices.Compact(slices.Sorted(slices.Values(going)))
	return api.Errorf(api.VolumeDiffers,
		"services that share an image would run different versions: %s would roll back, but not %s, because of its data",
		strings.Join(going, ", "), strings.Join(staying, ", ")).
		WithHint("if the older image can read the newer data: %s", rp.withImageCommand(staying))
}

// keepGroups lets each service stay whose image would otherwise go back without that of a service which stays.
func keepGroups(services []*rollbackService, history releaseHistory) {
	for grew := true; grew; {
		grew = false
		for stays, goes := range splits(services, history) {
			if !sameImage(goes.current, goes.target) {
				goes.stays, goes.staysWith = true, stays.name
				grew = true
			}
		}
	}
}

// splits yields the pairs of services that share an image, and would have different ones after the rollback. The first of a pair stays.
func splits(services []*rollbackService, history releaseHistory) iter.Seq2[*rollbackService, *rollbackService] {
	return func(yield func(stays, goes *rollbackService) bool) {
		for _, a := range services {
			for _, b := range services {
				isSplit := a.stays && !b.stays && !sameImage(a.current, b.target) && shareImage(a, b, history)
				if isSplit && !yield(a, b) {
					return
				}
			}
		}
	}
}

// shareImage reports whether the service that stays and the one that goes back share an image, now or in the target release. They do
// not if a good release has given only the first another image, since the rollback then leaves them as the user has deployed them.
func shareImage(stays, goes *rollbackService, history releaseHistory) bool {
	if sameImage(stays.current, goes.current) {
		return true
	}
	if !sameImage(stays.target, goes.target) {
		return false
	}
	if !goes.exists || !sameImage(goes.current, goes.target) {
		return true
	}

	// A failed deploy may have reached only one of them.
	newest := history[0]
	a, b := indexOfJob(newest.Services, stays.target.Name), indexOfJob(newest.Services, goes.target.Name)
	return !newest.State.Good() && a >= 0 && b >= 0 && newest.Services[a].Service.Image == newest.Services[b].Service.Image
}

// sameImage reports whether two jobs run the same image. Services that build it from the same files each have a name of their own for it.
func sameImage(a, b api.Job) bool {
	return a.PinnedImage() == b.PinnedImage() || a.BuildID() != "" && a.BuildID() == b.BuildID()
}

// noteImage says why s does not get the image of the target release, if that is so.
func (rp *rollbackPlanner) noteImage(s *rollbackService) {
	image := s.current.Image
	switch {
	case !s.stays:
	case s.staysWith != "":
		rp.report.Warnf("%s is not rolled back and keeps %s, because it shares that image with %s", s.name, image, s.staysWith)
	case s.exists && rp.plan.stored[s.target.Name].Image == image:
		rp.report.Notef("%s is not rolled back and keeps %s, because it has data", s.name, image)
	default:
		rp.report.Notef("%s gets %s, the last image that has run on its data", s.name, image)
	}
}

// checkImagesOfData fails if the rollback cannot do without --with-image: a service would take over the data of an orphan that has
// another image, or nothing else would go back.
func (rp *rollbackPlanner) checkImagesOfData() error {
	orphans := rp.plan.orphans()
	changes, takesOver := len(orphans) > 0, false
	for _, s := range rp.plan.Services {
		now, exists := rp.plan.stored[s.Job.Name]
		starts := !exists || isStopped(now)
		changes = changes || starts || len(s.Job.Differs(now)) > 0

		bars := func(name string) bool {
			return s.Job.BothWrite(rp.plan.stored[name]) != "" && !rp.mayGetImage(s.Name, s.Job, rp.plan.stored[name])
		}
		// The service would open data that another image has written last.
		if starts && slices.ContainsFunc(orphans, bars) {
			takesOver = true
			if !slices.Contains(rp.keptImages, s.Name) {
				rp.keptImages = append(rp.keptImages, s.Name)
			}
		}
	}

	if takesOver || len(rp.keptImages) > 0 && !changes {
		return api.Errorf(api.VolumeDiffers,
			"an older image may be unable to read the newer data of %s", strings.Join(rp.keptImages, ", ")).
			WithHint("to roll back anyway, run: %s", rp.withImageCommand(rp.keptImages))
	}
	return nil
}

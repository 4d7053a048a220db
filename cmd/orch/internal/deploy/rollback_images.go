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
func (d *command) checkWithImage(history releaseHistory) error {
	for _, name := range d.withImage {
		named := func(s api.ReleasedService) bool { return s.Service.Name == name || s.Service.Job == name }
		has := func(r api.ProjectRelease) bool { return slices.ContainsFunc(r.Services, named) }
		if !slices.ContainsFunc(history, has) {
			return exit.Usagef("--with-image: release %d has no service %.80q", d.target.Number, name)
		}
	}
	return nil
}

// mayGetImage reports whether job, that of the named service, may run on the data that the job now has written.
func (d *command) mayGetImage(service string, job, now api.Job) bool {
	return job.PinnedImage() == now.PinnedImage() || slices.Contains(d.withImage, service) || slices.Contains(d.withImage, job.Name)
}

// keepImages marks the services that stay for the sake of their image. It fails if that would split services that share an image. After
// a deploy with --atomic, nobody can be asked, so all of these stay.
func (d *command) keepImages(services []*rollbackService, history releaseHistory) error {
	for _, s := range services {
		hasData := s.current.Writes() || s.exists && s.next.Writes() || len(s.imageData) > 0
		if hasData && !d.mayGetImage(s.name, s.target, s.current) {
			s.stays = true
			d.keptImages = append(d.keptImages, s.name)
		}
	}

	if d.atomic {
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
		WithHint("if the older image can read the newer data: %s", d.withImageCommand(staying))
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

// sayImage says why s does not get the image of the target release, if that is so.
func (d *command) sayImage(s *rollbackService) {
	image := s.current.Image
	switch {
	case !s.stays:
	case s.staysWith != "":
		d.say("warning: %s stays as it is, with %s, since it shares that image with %s", s.name, image, s.staysWith)
	case s.exists && d.jobs[s.target.Name].Image == image:
		d.say("%s stays as it is, with %s, since it has data", s.name, image)
	default:
		d.say("%s gets %s, the last image that has run on its data", s.name, image)
	}
}

// checkImagesOfData fails if the rollback cannot do without --with-image: a service would take over the data of an orphan that has
// another image, or nothing else would go back.
func (d *command) checkImagesOfData() error {
	orphans := d.orphans()
	changes, takesOver := len(orphans) > 0, false
	for _, s := range d.plan.Services {
		now, exists := d.jobs[s.Job.Name]
		starts := !exists || isStopped(now)
		changes = changes || starts || len(s.Job.Differs(now)) > 0

		bars := func(name string) bool {
			return s.Job.BothWrite(d.jobs[name]) != "" && !d.mayGetImage(s.Name, s.Job, d.jobs[name])
		}
		if starts && slices.ContainsFunc(orphans, bars) {
			takesOver = true
			if !slices.Contains(d.keptImages, s.Name) {
				d.keptImages = append(d.keptImages, s.Name)
			}
		}
	}

	if takesOver || len(d.keptImages) > 0 && !changes {
		return api.Errorf(api.VolumeDiffers, "an older image may not read the newer data of %s", strings.Join(d.keptImages, ", ")).
			WithHint("if it does: %s", d.withImageCommand(d.keptImages))
	}
	return nil
}

package deploy

import (
	"iter"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// A service with data keeps its image in a rollback, because an older image may be unable to read newer data. Services that share an image
// run the same code, so a rollback does not leave them on different versions.

// checkWithImage fails if --with-image names a service that does not appear in any release of the history.
func (rp *rollbackPlanner) checkWithImage(history releaseHistory) error {
	for _, name := range rp.opts.WithImage {
		matchesName := func(s api.ReleasedService) bool { return s.Service.Name == name || s.Service.Job == name }
		containsService := func(r api.ProjectRelease) bool { return slices.ContainsFunc(r.Services, matchesName) }
		if !slices.ContainsFunc(history, containsService) {
			return exit.Usagef("--with-image: release %d has no service %.80q", rp.plan.target.Number, name)
		}
	}
	return nil
}

// mayGetImage reports whether the job's image may run on data that was written by lastWriter. It may if both jobs use the same image, or if
// the user listed the service in --with-image.
func (rp *rollbackPlanner) mayGetImage(service string, job, lastWriter api.Job) bool {
	isAccepted := slices.Contains(rp.opts.WithImage, service) || slices.Contains(rp.opts.WithImage, job.Name)
	return isAccepted || job.PinnedImage() == lastWriter.PinnedImage()
}

// keepImages marks the services that must keep their current image in a rollback because they have data. It fails if services that share an
// image would end up on different versions. In the automatic rollback of an atomic deploy the user cannot be asked, so all services that
// share the image keep it.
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

	var keptNames, revertedNames []string
	for kept, reverted := range mismatchedPairs(services, history) {
		keptNames, revertedNames = append(keptNames, kept.name), append(revertedNames, reverted.name)
	}
	if len(keptNames) == 0 {
		return nil
	}

	keptNames, revertedNames = slices.Compact(keptNames), slices.Compact(slices.Sorted(slices.Values(revertedNames)))
	return api.Errorf(api.VolumeDiffers,
		"services that share an image would run different versions: %s would roll back, but not %s, because of its data",
		strings.Join(revertedNames, ", "), strings.Join(keptNames, ", ")).
		WithHint("if the older image can read the newer data: %s", rp.withImageCommand(keptNames))
}

// keepGroups excludes a service from the rollback if it shares an image with a service that is already excluded, so that both keep running
// the same version. It repeats until no more services are affected.
func keepGroups(services []*rollbackService, history releaseHistory) {
	for changed := true; changed; {
		changed = false
		for kept, other := range mismatchedPairs(services, history) {
			if !sameImage(other.current, other.target) {
				other.stays, other.staysWith = true, kept.name
				changed = true
			}
		}
	}
}

// mismatchedPairs yields each pair of services that share an image but would run different versions after the rollback. The first service
// of a pair keeps its current image, and the second is rolled back.
func mismatchedPairs(services []*rollbackService, history releaseHistory) iter.Seq2[*rollbackService, *rollbackService] {
	return func(yield func(kept, reverted *rollbackService) bool) {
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

// shareImage reports whether two services are meant to run the same image, where the first keeps its image in a rollback and the second is
// reverted. They are if they share an image now or shared one in the target release. The exception is when a successful release changed
// only the first service's image, because the rollback then leaves both as the user deployed them.
func shareImage(kept, reverted *rollbackService, history releaseHistory) bool {
	if sameImage(kept.current, reverted.current) {
		return true
	}
	if !sameImage(kept.target, reverted.target) {
		return false
	}
	if !reverted.exists || !sameImage(reverted.current, reverted.target) {
		return true
	}

	// Only the kept service has changed its image. That was unintended if a failed deploy specified one image for both.
	newest := history[0]
	a, b := indexOfJob(newest.Services, kept.target.Name), indexOfJob(newest.Services, reverted.target.Name)
	return !newest.State.Good() && a >= 0 && b >= 0 && newest.Services[a].Service.Image == newest.Services[b].Service.Image
}

// sameImage reports whether two jobs run the same image. It also compares build IDs, because services that build an image from the same
// files each give it a different name.
func sameImage(a, b api.Job) bool {
	return a.PinnedImage() == b.PinnedImage() || a.BuildID() != "" && a.BuildID() == b.BuildID()
}

// noteImage tells the user why a service is not rolled back to the image of the target release.
func (rp *rollbackPlanner) noteImage(s *rollbackService) {
	image := s.current.Image
	switch {
	case !s.stays:
		// The image is rolled back, so there is nothing to explain.
	case s.staysWith != "":
		rp.report.Warnf("%s is not rolled back and keeps %s, because it shares that image with %s", s.name, image, s.staysWith)
	case s.exists && rp.plan.stored[s.target.Name].Image == image:
		rp.report.Notef("%s is not rolled back and keeps %s, because it has data", s.name, image)
	default:
		rp.report.Notef("%s gets %s, the last image that has run on its data", s.name, image)
	}
}

// checkImagesOfData fails if the rollback needs confirmation with --with-image. That happens in two cases: a service would take over the
// data of a job that the rollback stops and that runs a different image, or keeping the current images leaves nothing to roll back.
func (rp *rollbackPlanner) checkImagesOfData() error {
	orphans := rp.plan.orphans()
	hasChanges, takesOverData := len(orphans) > 0, false
	for _, s := range rp.plan.Services {
		stored, exists := rp.plan.stored[s.Job.Name]
		starts := !exists || isStopped(stored)
		hasChanges = hasChanges || starts || len(s.Job.Differs(stored)) > 0

		wroteWithOtherImage := func(name string) bool {
			return s.Job.BothWrite(rp.plan.stored[name]) != "" && !rp.mayGetImage(s.Name, s.Job, rp.plan.stored[name])
		}
		// The service would open data that another image has written last.
		if starts && slices.ContainsFunc(orphans, wroteWithOtherImage) {
			takesOverData = true
			if !slices.Contains(rp.keptImages, s.Name) {
				rp.keptImages = append(rp.keptImages, s.Name)
			}
		}
	}

	if takesOverData || len(rp.keptImages) > 0 && !hasChanges {
		return api.Errorf(api.VolumeDiffers,
			"an older image may be unable to read the newer data of %s", strings.Join(rp.keptImages, ", ")).
			WithHint("if the older image can read the data, run: %s", rp.withImageCommand(rp.keptImages))
	}
	return nil
}

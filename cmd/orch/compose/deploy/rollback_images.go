package deploy

import (
	"iter"
	"reflect"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/core/sharing"
)

// A service with data keeps its image in a rollback, because an older image may be unable to read newer data. Services that share an image
// run the same code, so a rollback does not leave them on different versions.

// checkWithImage fails if --with-image names a service that does not appear in any release of the history.
func (rp *rollbackPlanner) checkWithImage(history releaseHistory) error {
	for _, name := range rp.opts.WithImage {
		if !history.mentions(name) {
			return exit.Usagef("--with-image: release %d has no service %.80q", rp.plan.target.Number, name)
		}
	}
	return nil
}

// mentions reports whether any release has a service or job with the given name.
func (h releaseHistory) mentions(name string) bool {
	for _, release := range h {
		for _, s := range release.Services {
			if s.Service.Name == name || s.Service.Job == name {
				return true
			}
		}
	}
	return false
}

// mayRunImage reports whether the job's image may run on data that was written by lastWriter. It may if both jobs use the same image, or if
// the user listed the service in --with-image.
func (rp *rollbackPlanner) mayRunImage(service string, job, lastWriter api.Job) bool {
	isAccepted := slices.Contains(rp.opts.WithImage, service) || slices.Contains(rp.opts.WithImage, job.Name)
	return isAccepted || job.PinnedImage() == lastWriter.PinnedImage()
}

// keepImages marks the services that must keep their current image in a rollback because they have data. It fails if
// services that share an image would end up on different versions.
func (rp *rollbackPlanner) keepImages(services []*rollbackService, history releaseHistory) error {
	for _, s := range services {
		// The newer image may have converted the data, so only --with-image lets an older one run on it.
		if rp.protectsData(s) && !rp.mayRunImage(s.name, s.target, s.current) && !rp.rollsBackAutomatically(s) {
			s.keepsImage = true
			rp.keptImages = append(rp.keptImages, s.name)
		}
	}

	// The automatic rollback of an atomic deploy cannot ask the user, so all services that share such an image keep it.
	if rp.opts.Atomic {
		keepSharedImages(services, history)
		return nil
	}
	return rp.checkSharedImages(services, history)
}

// protectsData reports whether the rollback has to mind the service's data. An automatic one minds all of it, as the nodes do.
func (rp *rollbackPlanner) protectsData(s *rollbackService) bool {
	return s.hasData() || rp.opts.Atomic && s.tasksHaveData
}

// rollsBackAutomatically reports whether the rollback is that of an atomic deploy, and the node allows the service's target image on its
// data.
func (rp *rollbackPlanner) rollsBackAutomatically(s *rollbackService) bool {
	status := rp.plan.stored[s.target.Name].Status
	if !rp.opts.Atomic || status == nil || status.RollbackImage != s.target.PinnedImage() {
		return false
	}

	// The node has judged only the mounts of the earlier version.
	return reflect.DeepEqual(sharing.Written(s.next), sharing.Written(s.target))
}

// hasData reports whether the service has data that its current image may have changed.
func (s *rollbackService) hasData() bool {
	if s.current.Writes() || len(s.imageData) > 0 {
		return true
	}
	return s.exists && s.next.Writes()
}

// checkSharedImages fails if services that share an image would run different versions after the rollback.
func (rp *rollbackPlanner) checkSharedImages(services []*rollbackService, history releaseHistory) error {
	var keptNames, revertedNames []string
	for kept, reverted := range mismatchedPairs(services, history) {
		keptNames = append(keptNames, kept.name)
		revertedNames = append(revertedNames, reverted.name)
	}
	if len(keptNames) == 0 {
		return nil
	}

	keptNames = slices.Compact(keptNames)
	revertedNames = sortedUnique(revertedNames)
	return api.Errorf(api.VolumeDiffers,
		"services that share an image would run different versions: %s would roll back, but %s would not, to protect stored data",
		strings.Join(revertedNames, ", "), strings.Join(keptNames, ", ")).
		WithHint("if the older image can read the newer data: %s", rp.withImageCommand(keptNames))
}

// keepSharedImages keeps services that share an image on the same version in a rollback. If one of them keeps its current
// image, the others keep it too. That can affect further services, so it repeats until nothing changes.
func keepSharedImages(services []*rollbackService, history releaseHistory) {
	for {
		excluded := 0
		for kept, other := range mismatchedPairs(services, history) {
			if sharing.RunSameImage(other.current, other.target) {
				continue // the rollback does not change this image
			}
			other.keepsImage = true
			other.sharesImageWith = kept.name
			excluded++
		}

		if excluded == 0 {
			return
		}
	}
}

// mismatchedPairs yields each pair of services that share an image but would run different versions after the rollback.
// The first service of a pair keeps its current image, and the second is rolled back.
func mismatchedPairs(services []*rollbackService, history releaseHistory) iter.Seq2[*rollbackService, *rollbackService] {
	return func(yield func(kept, reverted *rollbackService) bool) {
		for _, kept := range services {
			for _, reverted := range divergingFrom(kept, services, history) {
				if !yield(kept, reverted) {
					return
				}
			}
		}
	}
}

// divergingFrom returns the services that would get out of step with s because s keeps its image in a rollback. They are
// meant to run the same image as s, but would roll back to a different version.
func divergingFrom(s *rollbackService, services []*rollbackService, history releaseHistory) []*rollbackService {
	if !s.keepsImage {
		return nil
	}

	var diverging []*rollbackService
	for _, other := range services {
		if other.keepsImage {
			continue
		}
		endsOnSameImage := sharing.RunSameImage(s.current, other.target)
		if !endsOnSameImage && meantToShareImage(s, other, history) {
			diverging = append(diverging, other)
		}
	}
	return diverging
}

// meantToShareImage reports whether two services are meant to run the same image, like a web server and its worker. The
// rollback leaves the image of kept unchanged, and moves reverted from its current version to its target version.
func meantToShareImage(kept, reverted *rollbackService, history releaseHistory) bool {
	if sharing.RunSameImage(kept.current, reverted.current) {
		return true
	}
	if !sharing.RunSameImage(kept.target, reverted.target) {
		return false
	}

	// The services shared an image in the target release, but do not now.
	onlyKeptChanged := reverted.exists && sharing.RunSameImage(reverted.current, reverted.target)
	if !onlyKeptChanged {
		return true
	}

	// The rollback leaves both images as the user deployed them. The difference was unintended only if a failed deploy
	// specified one image for both.
	newest := history[0]
	return !newest.State.Good() && declaresSameImage(newest, kept.target.Name, reverted.target.Name)
}

// declaresSameImage reports whether the Compose files of the release specified one image for both jobs.
func declaresSameImage(release api.ProjectRelease, jobA, jobB string) bool {
	a, foundA := findService(release.Services, jobA)
	b, foundB := findService(release.Services, jobB)
	return foundA && foundB && a.Service.Image == b.Service.Image
}

// reportKeptImage tells the user why a service is not rolled back to the image of the target release.
func (rp *rollbackPlanner) reportKeptImage(s *rollbackService) {
	if !s.keepsImage {
		return
	}

	image := s.current.Image
	if s.sharesImageWith != "" {
		rp.report.Warnf("%s is not rolled back and keeps %s, because %s uses the same image",
			s.name, image, s.sharesImageWith)
		return
	}

	alreadyRunsImage := s.exists && rp.plan.stored[s.target.Name].Image == image
	if alreadyRunsImage {
		rp.report.Notef("%s is not rolled back and keeps %s, because an older image may not read its data", s.name, image)
	} else {
		rp.report.Notef("%s will run image %s, the last one used with its data", s.name, image)
	}
}

// checkOlderImagesOnData makes the user confirm with --with-image that an older image may run on newer data. It fails if a
// restored service would use data that a job with another image wrote. It also fails if services keep their images and
// nothing else is left to roll back.
func (rp *rollbackPlanner) checkOlderImagesOnData() error {
	takingOver := filter(rp.plan.Services, rp.takesOverData)
	for _, s := range takingOver {
		if !slices.Contains(rp.keptImages, s.Name) {
			rp.keptImages = append(rp.keptImages, s.Name)
		}
	}

	nothingLeft := len(rp.keptImages) > 0 && !rp.hasChanges()
	if len(takingOver) > 0 || nothingLeft {
		return api.Errorf(api.VolumeDiffers,
			"an older image may be unable to read the newer data of %s", strings.Join(rp.keptImages, ", ")).
			WithHint("if the older image can read the data, run: %s", rp.withImageCommand(rp.keptImages))
	}
	return nil
}

// takesOverData reports whether the rollback would start the service on data that a job with a different image wrote, for
// example after a rename. Only jobs that the rollback stops count. It returns false if the user has agreed with
// --with-image.
func (rp *rollbackPlanner) takesOverData(s compose.Service) bool {
	if !rp.plan.isNewOrStopped(s.Job.Name) {
		return false
	}

	for _, name := range rp.plan.orphans() {
		orphan := rp.plan.stored[name]
		sharesData := s.Job.BothWrite(orphan) != ""
		if sharesData && !rp.mayRunImage(s.Name, s.Job, orphan) {
			return true
		}
	}
	return false
}

// hasChanges reports whether the plan starts, changes or stops any job.
func (rp *rollbackPlanner) hasChanges() bool {
	for _, job := range rp.plan.Jobs() {
		if rp.plan.isNewOrStopped(job.Name) {
			return true
		}
		if changes := job.Differs(rp.plan.stored[job.Name]); len(changes) > 0 {
			return true
		}
	}
	return len(rp.plan.orphans()) > 0
}

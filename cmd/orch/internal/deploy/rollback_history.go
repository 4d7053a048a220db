package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/runtime"
)

// rollbackFacts holds the release history and storage state of a project, so that a rollback can be planned without further requests.
type rollbackFacts struct {
	history releaseHistory
	jobs    map[string]api.Job    // the project's jobs, by name
	volumes []api.VolumeCopy      // all volumes in the cluster
	tasks   map[string][]api.Task // by job: the tasks of the target release's services, including exited tasks
}

// readFacts loads the state needed to plan a rollback: the job specifications of every release back to the target, the cluster's volumes,
// and the tasks of the target's services. The releases must be ordered newest first.
func (rp *rollbackPlanner) readFacts(ctx context.Context, c console.Client,
	releases []api.ProjectRelease) (facts rollbackFacts, err error) {
	facts = rollbackFacts{jobs: rp.plan.stored, tasks: map[string][]api.Task{}}
	for _, r := range releases {
		if r.Number <= rp.plan.target.Number {
			break
		}
		withSpecs, err := Releases(ctx, c, rp.plan.Project, api.ReleaseQuery{Number: r.Number})
		if err != nil {
			return facts, err
		}
		facts.history = append(facts.history, withSpecs...)
	}
	facts.history = append(facts.history, *rp.plan.target)

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	facts.volumes, err = readVolumes(ctx, c)
	if err != nil {
		return facts, fmt.Errorf("cannot list the volumes: %w", err)
	}

	for _, s := range rp.plan.target.Services {
		name := s.Service.Job
		facts.tasks[name], err = c.Tasks(ctx, api.TaskFilter{Job: name, All: true})
		if err != nil && api.CodeOf(err) != api.JobNotFound {
			return facts, fmt.Errorf("cannot list the tasks of %s: %w", name, err)
		}
	}
	return facts, nil
}

// imageData returns the VOLUME paths of the job's image at which the job has data. See [api.Job.ImageData].
func (f rollbackFacts) imageData(job api.Job) []string {
	return job.ImageData(f.tasks[job.Name], f.volumes)
}

// serviceOf pairs a service of the target release with its current version. If the service has since been renamed, the current storage is
// taken from the job with the new name.
func (f rollbackFacts) serviceOf(released api.ReleasedService) *rollbackService {
	name := released.Service.Job
	stored, exists := f.jobs[name]
	s := &rollbackService{name: released.Service.Name, exists: exists, target: released.Spec.Spec(), imageData: f.imageData(stored)}
	s.current = f.currentVersion(name)

	// If the job was removed, find the anonymous volumes that it left behind.
	for _, v := range f.volumes {
		if !exists && v.Path != "" && runtime.IsTaskVolumeName(v.Name, name, 0) {
			s.left = append(s.left, v)
		}
	}

	// The image of a renamed service is checked when it takes over the data, see [rollbackPlanner.checkImagesOfData].
	if renamed := f.history.renamed(s.current); renamed != "" {
		s.current = withStorageOf(f.currentVersion(renamed), s.target, nil, nil)
	}
	return s
}

// currentVersion returns the version of the named job whose storage a rollback must preserve. That is the stored job without the storage
// changes made by failed releases; changes that a user made directly are kept. For a removed job, it is the last successfully released
// version. The job must be part of a successful release.
func (f rollbackFacts) currentVersion(name string) api.Job {
	lastGood := f.history.lastGood(name)
	stored, exists := f.jobs[name]
	if !exists {
		return lastGood
	}

	job := stored.Spec()
	for _, failed := range f.history.failedVersions(name) {
		job = withoutStorageOf(failed, job, lastGood)
	}

	// If the failed release's image has never run on the restored data, use the last successful version instead. The failed image might
	// convert the data.
	isDataInUse := func(v api.Volume) bool {
		return isWritable(v) && !isScratch(job, v) && sameSource(v, mountAt(stored, v.Target))
	}
	keepsData := slices.ContainsFunc(job.Volumes, isDataInUse) || job.BothWrite(stored) != "" || len(f.imageData(stored)) > 0
	if job.Writes() && !keepsData {
		return withStorageOf(job, lastGood, nil, nil)
	}
	return job
}

// A releaseHistory lists the releases from the newest back to the target of a rollback, including their job specifications.
type releaseHistory []api.ProjectRelease

// later returns the releases after the target.
func (h releaseHistory) later() []api.ProjectRelease { return h[:len(h)-1] }

// target returns the release that the rollback restores.
func (h releaseHistory) target() api.ProjectRelease { return h[len(h)-1] }

// lastGoodIndex returns the index of the most recent successful release. One always exists, because the target was successful.
func (h releaseHistory) lastGoodIndex() int {
	return slices.IndexFunc(h, func(r api.ProjectRelease) bool { return r.State.Good() })
}

// lastGood returns the job's specification from the most recent successful release that contains it, or the zero value if there is none.
func (h releaseHistory) lastGood(job string) api.Job {
	for _, r := range h {
		if i := indexOfJob(r.Services, job); i >= 0 && r.State.Good() && r.Services[i].Spec != nil {
			return r.Services[i].Spec.Spec()
		}
	}
	return api.Job{}
}

// failedVersions returns the job's versions from all releases after the last successful one, newest first.
func (h releaseHistory) failedVersions(job string) (versions []api.ReleasedService) {
	for _, r := range h[:h.lastGoodIndex()] {
		if i := indexOfJob(r.Services, job); i >= 0 && r.Services[i].Spec != nil {
			versions = append(versions, r.Services[i])
		}
	}
	return versions
}

// renamed returns the job's new name if it appears to have been renamed by the last successful release, and otherwise "".
//
// Compose files do not record renames, so this is a heuristic. A candidate has the same job type, was never in a successful release
// together with the old job, and has a writable mount at the same path. It must also use the same image repository or write to the same
// data. There must be exactly one candidate.
func (h releaseHistory) renamed(oldJob api.Job) string {
	good := h[h.lastGoodIndex()]
	if indexOfJob(good.Services, oldJob.Name) >= 0 {
		return ""
	}

	var candidates []string
	for _, s := range good.Services {
		hasBoth := func(r api.ProjectRelease) bool {
			return r.State.Good() && indexOfJob(r.Services, oldJob.Name) >= 0 && indexOfJob(r.Services, s.Service.Job) >= 0
		}
		if s.Spec == nil || s.Spec.Type != oldJob.Type || slices.ContainsFunc(h, hasBoth) {
			continue
		}

		samePath := slices.ContainsFunc(oldJob.Volumes, func(v api.Volume) bool {
			return isWritable(v) && isWritable(mountAt(*s.Spec, v.Target))
		})
		sameProgram := compose.Repository(s.Spec.Image) == compose.Repository(oldJob.Image)
		if samePath && (sameProgram || oldJob.BothWrite(*s.Spec) != "") {
			candidates = append(candidates, s.Service.Job)
		}
	}

	if len(candidates) != 1 {
		return ""
	}
	return candidates[0]
}

// imageAsWritten returns the job's image name as it appeared in the Compose file. For a built image, that differs from the generated name
// in the job.
func (h releaseHistory) imageAsWritten(job api.Job) string {
	for _, r := range h {
		if i := indexOfJob(r.Services, job.Name); i >= 0 && r.Services[i].Spec != nil && r.Services[i].Spec.Image == job.Image {
			return r.Services[i].Service.Image
		}
	}
	return job.Image
}

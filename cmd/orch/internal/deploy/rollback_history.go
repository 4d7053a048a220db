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

// rollbackFacts is what the cluster knows of a project's past and of its data. A rollback is planned from it without further requests.
type rollbackFacts struct {
	history releaseHistory
	jobs    map[string]api.Job    // the project's jobs, by name
	volumes []api.VolumeCopy      // of the whole cluster
	tasks   map[string][]api.Task // by job: the tasks of the target's services, also those that have ended
}

// readFacts reads what a rollback to the target release needs. All lists the releases of the project.
func (rp *rollbackPlanner) readFacts(ctx context.Context, c console.Client, all []api.ProjectRelease) (facts rollbackFacts, err error) {
	facts = rollbackFacts{jobs: rp.plan.stored, tasks: map[string][]api.Task{}}
	for _, r := range all {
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

// imageData returns [api.Job.ImageData] for job.
func (f rollbackFacts) imageData(job api.Job) []string {
	return job.ImageData(f.tasks[job.Name], f.volumes)
}

// serviceOf returns a service of the target release with its current version.
func (f rollbackFacts) serviceOf(released api.ReleasedService) *rollbackService {
	name := released.Service.Job
	now, exists := f.jobs[name]
	s := &rollbackService{name: released.Service.Name, exists: exists, target: released.Spec.Spec(), imageData: f.imageData(now)}
	s.current = f.currentVersion(name)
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

// currentVersion returns the named job with the storage that it has in the last good release, or that a user has given it since. For a
// removed job that is its last good version. A good release must have the job.
func (f rollbackFacts) currentVersion(name string) api.Job {
	good := f.history.lastGood(name)
	now, exists := f.jobs[name]
	if !exists {
		return good
	}

	job := now.Spec()
	for _, failed := range f.history.failedVersions(name) {
		job = withoutStorageOf(failed, job, good)
	}

	// If the failed image has never run on the data that comes back, it must not start on it now: it might convert the data.
	stays := func(v api.Volume) bool {
		return isWritable(v) && !isScratch(job, v) && sameSource(v, mountAt(now, v.Target))
	}
	keepsData := slices.ContainsFunc(job.Volumes, stays) || job.BothWrite(now) != "" || len(f.imageData(now)) > 0
	if job.Writes() && !keepsData {
		return withStorageOf(job, good, nil, nil)
	}
	return job
}

// A releaseHistory has the releases from the newest back to the target of a rollback, with the specifications of their jobs.
type releaseHistory []api.ProjectRelease

// later returns the releases after the target.
func (h releaseHistory) later() []api.ProjectRelease { return h[:len(h)-1] }

// target returns the release to which the rollback goes.
func (h releaseHistory) target() api.ProjectRelease { return h[len(h)-1] }

// lastGoodIndex returns the index of the last good release. There is one, since the target is good.
func (h releaseHistory) lastGoodIndex() int {
	return slices.IndexFunc(h, func(r api.ProjectRelease) bool { return r.State.Good() })
}

// lastGood returns the named job as the last good release with that job has it, or the zero value.
func (h releaseHistory) lastGood(job string) api.Job {
	for _, r := range h {
		if i := indexOfJob(r.Services, job); i >= 0 && r.State.Good() && r.Services[i].Spec != nil {
			return r.Services[i].Spec.Spec()
		}
	}
	return api.Job{}
}

// failedVersions returns what the releases after the last good one have written for the named job, newest first.
func (h releaseHistory) failedVersions(job string) (versions []api.ReleasedService) {
	for _, r := range h[:h.lastGoodIndex()] {
		if i := indexOfJob(r.Services, job); i >= 0 && r.Services[i].Spec != nil {
			versions = append(versions, r.Services[i])
		}
	}
	return versions
}

// renamed returns the name under which the last good release has the job old, if that is another name, and otherwise "". Compose files
// do not record a rename. So it is the only job that was never in a good release together with old, and that writes the same data, or
// runs the same repository's image with data at the same path.
func (h releaseHistory) renamed(old api.Job) string {
	good := h[h.lastGoodIndex()]
	if indexOfJob(good.Services, old.Name) >= 0 {
		return ""
	}

	var found []string
	for _, s := range good.Services {
		hasBoth := func(r api.ProjectRelease) bool {
			return r.State.Good() && indexOfJob(r.Services, old.Name) >= 0 && indexOfJob(r.Services, s.Service.Job) >= 0
		}
		if s.Spec == nil || s.Spec.Type != old.Type || slices.ContainsFunc(h, hasBoth) {
			continue
		}

		samePath := slices.ContainsFunc(old.Volumes, func(v api.Volume) bool {
			return isWritable(v) && isWritable(mountAt(*s.Spec, v.Target))
		})
		sameProgram := compose.Repository(s.Spec.Image) == compose.Repository(old.Image)
		if samePath && (sameProgram || old.BothWrite(*s.Spec) != "") {
			found = append(found, s.Service.Job)
		}
	}

	if len(found) != 1 {
		return ""
	}
	return found[0]
}

// imageAsWritten returns the name that the Compose file had for the image of job, which differs for an image that was built.
func (h releaseHistory) imageAsWritten(job api.Job) string {
	for _, r := range h {
		if i := indexOfJob(r.Services, job.Name); i >= 0 && r.Services[i].Spec != nil && r.Services[i].Spec.Image == job.Image {
			return r.Services[i].Service.Image
		}
	}
	return job.Image
}

package deploy

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
)

// A rollbackService is a service of the target release that a rollback may write.
type rollbackService struct {
	name    string
	exists  bool    // the cluster has its job
	target  api.Job // its version in the target release
	current api.Job // its present version, or its last one, with the storage of the last good release
	next    api.Job // the target version combined with the current storage

	left []api.VolumeCopy // anonymous volumes left by the service's removed job, which a new job does not reuse

	imageData []string // see [api.Job.ImageData]
	stays     bool     // the service keeps its current version, because its image must not change
	staysWith string   // the service whose image this one shares, if that is the reason for keeping it
}

// result returns the version that the service has after the rollback.
func (s *rollbackService) result() api.Job {
	if s.stays {
		return s.current
	}
	return s.next
}

// planServices fills the plan with the services of the target release. Active jobs that were added by later releases are left out of the
// plan, so the rollback stops them.
func (rp *rollbackPlanner) planServices(facts rollbackFacts) error {
	if err := rp.checkWithImage(facts.history); err != nil {
		return err
	}
	services, err := rp.servicesToRollBack(facts)
	if err != nil {
		return err
	}
	if err := rp.keepImages(services, facts.history); err != nil {
		return err
	}

	for _, s := range services {
		rp.planService(s, facts.history)
	}

	// Protect all other jobs from being stopped by listing them as disabled.
	for name, job := range rp.plan.stored {
		_, released := rp.plan.described[name]
		added := !released && hasService(facts.history.later(), name, func(s api.ReleasedService) bool { return s.Added })
		if !rp.plan.Has(name) && (!added || isOver(job) || isStopped(job)) {
			rp.plan.Disabled = append(rp.plan.Disabled, name)
		}
	}
	rp.keepLogins(facts.history)
	orderServices(rp.plan.Services, rp.plan.target.Services)
	return rp.checkImagesOfData()
}

// servicesToRollBack returns the services of the target release, each combined with its current storage. It omits one-time services such as
// migrations, and jobs that would get a bad secret value if they were written (rp.keptValues).
func (rp *rollbackPlanner) servicesToRollBack(facts rollbackFacts) (services []*rollbackService, _ error) {
	rp.plan.described = map[string]api.DeployedService{}
	for _, released := range rp.plan.target.Services {
		if released.Spec == nil {
			return nil, rp.unavailableError("its version of " + released.Service.Name)
		}
		rp.plan.described[released.Service.Job] = released.Service
		if !slices.Contains(rp.keptValues, released.Service.Job) && !rp.skipOneTime(released, facts) {
			services = append(services, facts.serviceOf(released))
		}
	}

	writers := rp.plan.storedJobs() // includes jobs that the rollback stops, because they have written data too
	for _, s := range services {
		writers = append(writers, s.current)
	}
	for _, s := range services {
		s.next = withStorageOf(s.current, s.target, s.imageData, writers)
	}
	return services, nil
}

// planService adds a service to the rollback plan, and tells the user which of its settings are not rolled back. A service that keeps its
// current image and needs no other change is left out of the plan.
func (rp *rollbackPlanner) planService(s *rollbackService, history releaseHistory) {
	job := s.result()
	stored := rp.plan.stored[job.Name]
	rp.noteImage(s)
	rp.noteStorage(s, stored)
	rp.warnOfLeftVolumes(s)

	if s.stays {
		if s.exists && len(job.Differs(stored)) == 0 {
			return
		}

		// The new release must record the image that the service actually keeps.
		described := rp.plan.described[job.Name]
		described.Image = history.imageAsWritten(job)
		rp.plan.described[job.Name] = described
	}

	// A rollback must not delete volume copies or remove access protection from domains.
	if jobspec.KeepCopies(&job, stored) || job.Copies > s.target.Copies {
		rp.report.Notef("%s keeps the copies of its data. To delete the extra copies: orch update %s --copies %d",
			s.name, job.Name, s.target.Copies)
	}
	restored := jobspec.RestoreGuards(&job, rp.laterJobs(stored, history))
	if jobspec.KeepGuards(&job, stored, rp.plan.storedJobs()...) || restored {
		rp.report.Notef(jobspec.KeptGuards, job.Name)
	}
	if warning := jobspec.UnpinnedWarning(job, stored); warning != "" {
		rp.report.Warnf("%s", warning)
	}
	job.Replicas = rp.planScale(s, job, history)
	rp.plan.Services = append(rp.plan.Services, compose.Service{Name: s.name, Job: job})
}

// planScale returns the number of replicas that the job gets in a rollback, and explains the choice to the user. The earlier count is
// restored only if a later release set the current count. The current count is kept if it was set outside a release, or if scaling up would
// add writers to data that the target release did not have.
func (rp *rollbackPlanner) planScale(s *rollbackService, job api.Job, history releaseHistory) int {
	stored := rp.plan.stored[job.Name]
	if stored.Type != job.Type || stored.Replicas == job.Replicas {
		return job.Replicas
	}

	scaledByRelease := hasService(history.later(), job.Name, func(r api.ReleasedService) bool {
		return slices.Contains(r.Changed, "replicas") && r.Spec != nil && r.Spec.Replicas == stored.Replicas
	})
	// The scale of the target release was chosen for tasks without data.
	addsWriters := job.Replicas > stored.Replicas && job.Writes() && !s.target.Writes()
	switch {
	case addsWriters:
		rp.report.Notef("%s stays scaled to %d, because more tasks would write to the same data", s.name, stored.Replicas)
	case scaledByRelease:
		rp.report.Notef("Scaling %s from %d back to %d", s.name, stored.Replicas, job.Replicas)
		return job.Replicas
	default:
		rp.report.Notef("%s stays scaled to %d, as set outside a release. To change: orch scale %s=%d",
			s.name, stored.Replicas, job.Name, job.Replicas)
	}
	return stored.Replicas
}

// hasService reports whether any of the releases contains a version of the named job that satisfies the predicate.
func hasService(releases []api.ProjectRelease, job string, predicate func(api.ReleasedService) bool) bool {
	return slices.ContainsFunc(releases, func(r api.ProjectRelease) bool {
		i := indexOfJob(r.Services, job)
		return i >= 0 && predicate(r.Services[i])
	})
}

// orderServices sets the start order of the planned services from the dependencies recorded in a release. A dependency that is not in the
// plan is replaced by its own dependencies. Cycles, which can result from deploying single services from different files, are broken.
func orderServices(planned []compose.Service, released []api.ReleasedService) {
	dependsOn := map[string]map[string]string{}
	for _, s := range released {
		dependsOn[s.Service.Name] = s.Service.DependsOn
	}

	// waitsFor maps each service to the planned services that it waits for, with their conditions. An entry is nil while its service is
	// being visited, so reaching a nil entry indicates a cycle.
	waitsFor := map[string]map[string]string{}
	var visit func(name string)
	visit = func(name string) {
		if _, seen := waitsFor[name]; seen {
			return
		}

		waitsFor[name] = nil
		direct, all := map[string]string{}, map[string]string{}
		for _, dependency := range slices.Sorted(maps.Keys(dependsOn[name])) {
			visit(dependency)
			if waitsFor[dependency] != nil && slices.ContainsFunc(planned, func(s compose.Service) bool { return s.Name == dependency }) {
				direct[dependency] = dependsOn[name][dependency]
			} else {
				maps.Copy(all, waitsFor[dependency])
			}
		}

		// The condition of a direct dependency overrides an inherited one.
		maps.Copy(all, direct)
		waitsFor[name] = all
	}
	for i := range planned {
		s := &planned[i]
		visit(s.Name)
		for _, dependency := range slices.Sorted(maps.Keys(waitsFor[s.Name])) {
			s.After = append(s.After, compose.Condition{Service: dependency, Condition: waitsFor[s.Name][dependency]})
		}
	}
}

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
	next    api.Job // target with the storage of current

	left []api.VolumeCopy // if its job was removed: the anonymous volumes of that job, which a new one does not get

	imageData []string // see [api.Job.ImageData]
	stays     bool     // it keeps the version current, for the sake of its image
	staysWith string   // the service with data whose image it shares, if that is why it stays
}

// result returns the version that the service has after the rollback.
func (s *rollbackService) result() api.Job {
	if s.stays {
		return s.current
	}
	return s.next
}

// planServices makes the plan of the target release. The jobs that later releases have added become orphans.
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

// servicesToRollBack returns the services of the target release, except those that run once and those in rp.keptValues.
func (rp *rollbackPlanner) servicesToRollBack(facts rollbackFacts) (services []*rollbackService, _ error) {
	rp.plan.described = map[string]api.DeployedService{}
	for _, released := range rp.plan.target.Services {
		if released.Spec == nil {
			return nil, rp.lacks("its version of " + released.Service.Name)
		}
		rp.plan.described[released.Service.Job] = released.Service
		if !slices.Contains(rp.keptValues, released.Service.Job) && !rp.skipOneTime(released, facts) {
			services = append(services, facts.serviceOf(released))
		}
	}

	writers := rp.plan.storedJobs() // a service that the rollback stops has left data too
	for _, s := range services {
		writers = append(writers, s.current)
	}
	for _, s := range services {
		s.next = withStorageOf(s.current, s.target, s.imageData, writers)
	}
	return services, nil
}

// planService adds s to the plan, unless it stays exactly as it is, and says what does not go back.
func (rp *rollbackPlanner) planService(s *rollbackService, history releaseHistory) {
	job := s.result()
	now := rp.plan.stored[job.Name]
	rp.noteImage(s)
	rp.noteStorage(s, now)
	rp.warnOfLeftVolumes(s)

	if s.stays {
		if s.exists && len(job.Differs(now)) == 0 {
			return
		}
		described := rp.plan.described[job.Name]
		described.Image = history.imageAsWritten(job)
		rp.plan.described[job.Name] = described
	}

	if jobspec.KeepCopies(&job, now) || job.Copies > s.target.Copies {
		rp.report.Notef("%s keeps the copies of its data. To delete the extra copies: orch update %s --copies %d",
			s.name, job.Name, s.target.Copies)
	}
	restored := jobspec.RestoreGuards(&job, rp.laterJobs(now, history))
	if jobspec.KeepGuards(&job, now, rp.plan.storedJobs()...) || restored {
		rp.report.Notef(jobspec.KeptGuards, job.Name)
	}
	if warning := jobspec.UnpinnedWarning(job, now); warning != "" {
		rp.report.Warnf("%s", warning)
	}
	job.Replicas = rp.planScale(s, job, history)
	rp.plan.Services = append(rp.plan.Services, compose.Service{Name: s.name, Job: job})
}

// planScale returns how many tasks job, the next version of s, gets.
func (rp *rollbackPlanner) planScale(s *rollbackService, job api.Job, history releaseHistory) int {
	now := rp.plan.stored[job.Name]
	if now.Type != job.Type || now.Replicas == job.Replicas {
		return job.Replicas
	}

	rescaled := hasService(history.later(), job.Name, func(r api.ReleasedService) bool {
		return slices.Contains(r.Changed, "replicas") && r.Spec != nil && r.Spec.Replicas == now.Replicas
	})
	// The scale of the target release was chosen for tasks without data.
	addsWriters := job.Replicas > now.Replicas && job.Writes() && !s.target.Writes()
	switch {
	case addsWriters:
		rp.report.Notef("%s stays scaled to %d, because more tasks would write to the same data", s.name, now.Replicas)
	case rescaled:
		rp.report.Notef("Scaling %s from %d back to %d", s.name, now.Replicas, job.Replicas)
		return job.Replicas
	default:
		rp.report.Notef("%s stays scaled to %d, as set outside a release. To change: orch scale %s=%d",
			s.name, now.Replicas, job.Name, job.Replicas)
	}
	return now.Replicas
}

// hasService reports whether one of the releases has the named job, such that is holds.
func hasService(releases []api.ProjectRelease, job string, is func(api.ReleasedService) bool) bool {
	return slices.ContainsFunc(releases, func(r api.ProjectRelease) bool {
		i := indexOfJob(r.Services, job)
		return i >= 0 && is(r.Services[i])
	})
}

// orderServices has each planned service wait for those that it depends on in a release, also by way of services that are not planned.
// It breaks cycles, which deploys of single services from different files can leave.
func orderServices(planned []compose.Service, released []api.ReleasedService) {
	dependsOn := map[string]map[string]string{}
	for _, s := range released {
		dependsOn[s.Service.Name] = s.Service.DependsOn
	}

	after := map[string]map[string]string{} // by service, the planned ones to wait for; nil while it is being visited
	var visit func(name string)
	visit = func(name string) {
		if _, seen := after[name]; seen {
			return
		}

		after[name] = nil
		direct, all := map[string]string{}, map[string]string{}
		for _, other := range slices.Sorted(maps.Keys(dependsOn[name])) {
			visit(other)
			if after[other] != nil && slices.ContainsFunc(planned, func(s compose.Service) bool { return s.Name == other }) {
				direct[other] = dependsOn[name][other]
			} else {
				maps.Copy(all, after[other])
			}
		}

		maps.Copy(all, direct)
		after[name] = all
	}
	for i := range planned {
		s := &planned[i]
		visit(s.Name)
		for _, other := range slices.Sorted(maps.Keys(after[s.Name])) {
			s.After = append(s.After, compose.Condition{Service: other, Condition: after[s.Name][other]})
		}
	}
}

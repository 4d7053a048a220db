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

	leftoverVolumes []api.VolumeCopy // anonymous volumes left by the service's removed job, which a new job does not reuse

	imageData       []string // see [api.Job.ImageData]
	tasksHaveData   bool     // its tasks have data of any kind, also in the anonymous volumes that imageData leaves out
	keepsImage      bool     // the service keeps its current version, because its image must not change
	sharesImageWith string   // the service whose image this one shares, if that is the reason for keeping it
}

// result returns the version that the service has after the rollback.
func (s *rollbackService) result() api.Job {
	if s.keepsImage {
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
		if rp.plan.Has(name) || rp.mustStop(job, facts.history) {
			continue
		}
		rp.plan.Disabled = append(rp.plan.Disabled, name)
	}
	rp.keepPathsProtected()
	rp.keepAuthServices(facts.history)

	orderServices(rp.plan.Services, rp.plan.target.Services)
	return rp.checkOlderImagesOnData()
}

// mustStop reports whether the stored job is active or has failed, and was added by a release after the target.
func (rp *rollbackPlanner) mustStop(job api.Job, history releaseHistory) bool {
	if hasEndedForGood(job) && isComplete(job) || isStopped(job) {
		return false
	}
	if _, inTarget := rp.plan.releaseEntries[job.Name]; inTarget {
		return false
	}
	return hasService(history.later(), job.Name, func(s api.ReleasedService) bool { return s.Added })
}

// servicesToRollBack returns the services to restore from the target release, each combined with its current storage. It
// skips one-time tasks and jobs with a bad secret. All services, even skipped ones, are added to plan.releaseEntries.
func (rp *rollbackPlanner) servicesToRollBack(facts rollbackFacts) ([]*rollbackService, error) {
	var services []*rollbackService
	rp.plan.releaseEntries = map[string]api.DeployedService{}
	latest := lastWritten(facts.history)
	for _, released := range rp.plan.target.Services {
		if released.Spec == nil {
			return nil, rp.unavailableError("its version of " + released.Service.Name)
		}

		// The checkout of the last deploy remains the one that may send edited files.
		described := released.Service
		described.Sources = latest[described.Job].Service.Sources
		rp.plan.releaseEntries[described.Job] = described

		if slices.Contains(rp.jobsWithBadSecrets, released.Service.Job) {
			continue // writing the job would give it a bad secret value
		}
		if skipped := rp.skipOneTime(released, facts); skipped {
			continue
		}
		services = append(services, facts.serviceOf(released))
	}

	rp.combineWithStorage(services)
	return services, nil
}

// combineWithStorage sets each service's next version, which is its target version with its current storage.
func (rp *rollbackPlanner) combineWithStorage(services []*rollbackService) {
	writers := rp.plan.storedJobs() // includes jobs that the rollback stops, because they have written data too
	for _, s := range services {
		writers = append(writers, s.current)
	}
	for _, s := range services {
		s.next = withStorageOf(s.current, s.target, s.imageData, writers)
	}
}

// planService adds a service to the rollback plan, and tells the user which of its settings are not rolled back.
func (rp *rollbackPlanner) planService(s *rollbackService, history releaseHistory) {
	job := s.result()
	stored := rp.plan.stored[job.Name]
	rp.reportKeptImage(s)
	rp.reportStorage(s, stored)
	rp.warnOfLeftVolumes(s)

	if s.keepsImage {
		if s.exists && len(job.Differs(stored)) == 0 {
			return // there is nothing to write
		}

		// The new release must record the image that the service actually keeps.
		described := rp.plan.releaseEntries[job.Name]
		described.Image = history.imageAsWritten(job)
		rp.plan.releaseEntries[job.Name] = described
	}

	rp.keepCopies(s, &job, stored)
	rp.keepAccessProtection(&job, stored, history)
	rp.closeInternalPorts(s.name, &job)
	keepHostBindings(&job, stored)
	if warning := jobspec.UnpinnedWarning(job, stored); warning != "" {
		rp.report.Warnf("%s", warning)
	}

	job.Replicas = rp.planScale(s, job, history)
	rp.fitAutoscale(s, &job)
	rp.plan.Services = append(rp.plan.Services, compose.Service{Name: s.name, Job: job})
}

// fitAutoscale adapts the autoscaling of an earlier release to the replicas and the storage that the
// rollback keeps, and tells the user.
func (rp *rollbackPlanner) fitAutoscale(s *rollbackService, job *api.Job) {
	released := job.Autoscale
	if released.IsZero() {
		return
	}

	wanted := *job
	wanted.Autoscale.Max = max(released.Max, job.Replicas)
	*job = job.WithScaleOf(wanted)
	if job.Autoscale != released {
		rp.report.Notef("Autoscaling of %s is %s instead of %s, because the service keeps its current scale and storage",
			s.name, job.Autoscale, released)
	}
}

// keepCopies adjusts the job so that the rollback deletes no volume copies, and tells the user.
func (rp *rollbackPlanner) keepCopies(s *rollbackService, job *api.Job, stored api.Job) {
	kept := jobspec.KeepCopies(job, stored)
	if kept || job.Copies > s.target.Copies {
		rp.report.Notef("%s keeps the copies of its data. To delete the extra copies and their snapshots: orch update %s --copies %d",
			s.name, job.Name, s.target.Copies)
	}
}

// keepAccessProtection adjusts the job so that the rollback removes no access protection from its domains, and tells the user.
func (rp *rollbackPlanner) keepAccessProtection(job *api.Job, stored api.Job, history releaseHistory) {
	restored := jobspec.RestoreGuards(job, rp.laterJobs(stored, history))
	kept := jobspec.KeepGuards(job, stored, rp.plan.storedJobs()...)
	if restored || kept {
		rp.report.Notef(jobspec.KeptGuards, job.Name)
	}
}

// planScale returns the number of replicas that the job gets in a rollback, and explains the choice to the user. The
// earlier count is restored only if a later release set the current count.
func (rp *rollbackPlanner) planScale(s *rollbackService, job api.Job, history releaseHistory) int {
	stored := rp.plan.stored[job.Name]
	if stored.Type != job.Type || stored.Replicas == job.Replicas {
		return job.Replicas
	}

	// Do not scale up to a count that was chosen for tasks without data.
	scalesUp := job.Replicas > stored.Replicas
	gainedData := job.Writes() && !s.target.Writes()
	if scalesUp && gainedData {
		rp.report.Notef("%s stays scaled to %d, because more tasks would write to the same data", s.name, stored.Replicas)
		return stored.Replicas
	}

	if !history.scaledTo(job.Name, stored.Replicas) {
		rp.report.Notef("%s stays scaled to %d, because it was scaled outside a deploy. To change: orch scale %s=%d",
			s.name, stored.Replicas, job.Name, job.Replicas)
		return stored.Replicas
	}

	rp.report.Notef("Scaling %s from %d back to %d", s.name, stored.Replicas, job.Replicas)
	return job.Replicas
}

// scaledTo reports whether a release after the target changed the named job to the given number of replicas.
func (h releaseHistory) scaledTo(job string, replicas int) bool {
	return hasService(h.later(), job, func(version api.ReleasedService) bool {
		return slices.Contains(version.Changed, "replicas") && version.Spec != nil && version.Spec.Replicas == replicas
	})
}

// hasService reports whether any of the releases contains a version of the named job that satisfies the predicate.
func hasService(releases []api.ProjectRelease, job string, predicate func(api.ReleasedService) bool) bool {
	for _, release := range releases {
		version, found := findService(release.Services, job)
		if found && predicate(version) {
			return true
		}
	}
	return false
}

// orderServices sets the start order of the planned services from the dependencies recorded in a release.
func orderServices(planned []compose.Service, released []api.ReleasedService) {
	graph := dependencyGraph{
		planned:  planned,
		declared: map[string]map[string]string{},
		resolved: map[string]map[string]string{},
		visiting: map[string]bool{},
	}
	for _, s := range released {
		graph.declared[s.Service.Name] = s.Service.DependsOn
	}

	for i := range planned {
		s := &planned[i]
		conditions := graph.resolve(s.Name)
		for _, dependency := range slices.Sorted(maps.Keys(conditions)) {
			s.After = append(s.After, compose.Condition{Service: dependency, Condition: conditions[dependency]})
		}
	}
}

// A dependencyGraph reduces the dependencies recorded in a release to those between the planned services.
type dependencyGraph struct {
	planned  []compose.Service
	declared map[string]map[string]string // by service and dependency: the depends_on condition
	resolved map[string]map[string]string // caches the results of resolve
	visiting map[string]bool              // the services that are being resolved
}

// resolve returns the planned services that the named service waits for, with their conditions. A dependency that is
// not in the plan is replaced by its own dependencies.
func (g *dependencyGraph) resolve(name string) map[string]string {
	if cached, ok := g.resolved[name]; ok {
		return cached
	}
	g.visiting[name] = true
	defer delete(g.visiting, name)

	direct := map[string]string{}
	conditions := map[string]string{}
	for _, dependency := range slices.Sorted(maps.Keys(g.declared[name])) {
		// Break cycles, which can result from deploying single services from different files.
		if g.visiting[dependency] {
			continue
		}

		inherited := g.resolve(dependency)
		if containsService(g.planned, dependency) {
			direct[dependency] = g.declared[name][dependency]
		} else {
			maps.Copy(conditions, inherited)
		}
	}

	// The condition of a direct dependency overrides an inherited one.
	maps.Copy(conditions, direct)
	g.resolved[name] = conditions
	return conditions
}

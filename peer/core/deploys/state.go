package deploys

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// conditionCompleted is the condition of depends_on that makes a service a migration.
const conditionCompleted = "service_completed_successfully"

// state returns the state of the release as shown to users.
func (p *Project) state(release *record.ProjectRelease) api.ReleaseState {
	if release == p.lastSuccessful() {
		return api.ReleaseCurrent
	}
	switch release.Outcome {
	case api.DeploySucceeded:
		return api.ReleaseReplaced
	case api.DeployFailed:
		return api.ReleaseFailed
	}

	// The deploy has reported neither success nor failure.
	if p.isBeingDeployed(release) {
		return api.ReleaseDeploying
	}
	if release != p.newest() {
		return api.ReleaseInterrupted
	}
	return p.unwatchedState(release)
}

// isBeingDeployed reports whether the release is open, and its deploy still holds the lock.
func (p *Project) isBeingDeployed(release *record.ProjectRelease) bool {
	return release == p.openReleaseOf(p.lockHolder())
}

// unwatchedState derives the state of the newest release from its jobs. It is used when the deploy command exited without reporting
// success or failure.
func (p *Project) unwatchedState(release *record.ProjectRelease) api.ReleaseState {
	mismatched := p.mismatchedServices(release)
	if slices.ContainsFunc(mismatched, p.wasRolledBack) {
		return api.ReleaseFailed
	}
	if len(mismatched) > 0 {
		return api.ReleaseInterrupted
	}
	if p.waitsAtCanaries(release) {
		return api.ReleaseCanary
	}
	return api.ReleaseDeploying
}

// mismatchedServices returns the services whose jobs do not match the release.
func (p *Project) mismatchedServices(release *record.ProjectRelease) []record.ReleasedService {
	var mismatched []record.ReleasedService
	for _, service := range release.Services {
		if service.Unchanged && p.job(service.Job) == nil {
			// The job was not part of the deploy, and is gone.
			continue
		}
		if !p.matchesRelease(&service, tuningFields) {
			mismatched = append(mismatched, service)
		}
	}
	return mismatched
}

// wasRolledBack reports whether the deploy wrote the service's job, but the job was rolled back automatically.
func (p *Project) wasRolledBack(service record.ReleasedService) bool {
	if service.SpecID == "" {
		return false
	}
	job := p.job(service.Job)
	return job != nil && job.Rollback != nil
}

// waitsAtCanaries reports whether the update of any job in the release is paused at its canaries.
func (p *Project) waitsAtCanaries(r *record.ProjectRelease) bool {
	return slices.ContainsFunc(r.Services, func(s record.ReleasedService) bool {
		j := p.job(s.Job)
		return j != nil && j.Spec.Update.Canary > 0
	})
}

// succeededUnwatched reports whether a release has succeeded after its deploy command exited without a result. Every job
// that the deploy wrote must match the release and run well.
func (p *Project) succeededUnwatched(release *record.ProjectRelease) bool {
	if p.isBeingDeployed(release) {
		return false
	}

	// Without a deploy command, a release counts as deploying only while its jobs match it.
	if p.state(release) != api.ReleaseDeploying {
		return false
	}

	for _, service := range release.Services {
		if service.Unchanged {
			continue // the deploy did not write this job
		}
		if !p.runsWell(p.job(service.Job)) {
			return false
		}
	}
	return true
}

// runsWell reports whether all tasks of the job have its current version, and are either stable or finished. A
// scheduled job always qualifies.
func (p *Project) runsWell(job *record.Job) bool {
	if job.Lifecycle().Scheduled {
		return true
	}

	for slot := range p.w.DesiredSlots(job) {
		task := p.w.AssignmentOf(job.Slot(slot))
		if task == nil || task.Hash != job.Hash {
			return false
		}
		if task.BlocksUpdate(job) {
			return false
		}
		if !p.isStable(job, task) && !hasFinished(job, task) {
			return false
		}
	}
	return !job.Stopped
}

// isStable reports whether the task belongs to a service, is ready, and is past the update's monitoring period.
func (p *Project) isStable(job *record.Job, task *record.Assignment) bool {
	if job.Lifecycle().Batch || !task.Good() {
		return false
	}
	uptime := p.w.Now.Sub(task.StartedAt).Abs()
	return uptime >= job.Spec.Monitor()
}

// hasFinished reports whether the task has exited for good, without failing.
func hasFinished(job *record.Job, task *record.Assignment) bool {
	if task.State == api.Failed {
		return false
	}
	return task.State == api.Complete || task.WillNotRestart(job)
}

// HasConfirmed reports whether the job's current version was requested by a deploy or rollback that succeeded.
func (p *Project) HasConfirmed(job *record.Job) bool {
	for _, release := range p.releases {
		if release.Outcome != api.DeploySucceeded || !deployWrites(release, job.Spec.Name) {
			continue
		}
		if serviceIn(release, job.Spec.Name).ETag == job.ETag {
			return true
		}
	}
	return false
}

// List returns the project's releases in API form, newest first. The caller must not modify the job specs in the result.
func (p *Project) List() []api.ProjectRelease {
	list := []api.ProjectRelease{}
	if p.wasRemoved() {
		return list
	}

	// Show a success right away, even if the next tick has yet to store it.
	newest := p.newest()
	if newest != nil && p.succeededUnwatched(newest) {
		succeeded := *newest
		succeeded.Outcome = api.DeploySucceeded
		p.releases[len(p.releases)-1] = &succeeded
	}

	active := p.activeReleases()
	for _, release := range slices.Backward(p.releases) {
		list = append(list, p.releaseToAPI(release, active))
	}
	return list
}

// activeReleases maps the name of each released job to the release that it currently matches, or to nil.
func (p *Project) activeReleases() map[string]*record.ProjectRelease {
	active := map[string]*record.ProjectRelease{}
	for _, release := range p.releases {
		for _, service := range release.Services {
			if _, known := active[service.Job]; !known {
				active[service.Job] = p.releaseOf(service.Job)
			}
		}
	}
	return active
}

// releaseToAPI returns the API representation of a release. The map holds the active release of each job.
func (p *Project) releaseToAPI(release *record.ProjectRelease, active map[string]*record.ProjectRelease) api.ProjectRelease {
	result := api.ProjectRelease{
		Number:   release.Number,
		State:    p.state(release),
		Time:     release.StartedAt,
		By:       release.Deployer,
		Commit:   release.Commit,
		BackTo:   release.RollbackTo,
		Repeat:   release.IsRepeat,
		Found:    release.Deploy == "", // a baseline, which no deploy made
		Subject:  release.Subject,
		Services: []api.ReleasedService{},
	}

	for _, service := range release.Services {
		spec := p.spec(service)
		if spec == nil && service.SpecID != "" {
			result.Missing = append(result.Missing, "the version of "+service.Job)
		}
		result.Services = append(result.Services, api.ReleasedService{
			Service: service.DeployedService,
			ETag:    service.ETag,
			Added:   service.Added,
			Changed: service.Changed,
			Active:  active[service.Job] == release,
			Spec:    spec,
			End:     service.End,
		})
	}
	return result
}

// A Split describes a project that was left between two releases.
type Split struct {
	Good     int              // the last good release
	Since    time.Time        // when the newest release began
	Services map[int][]string // by release, the names of the services that have it
	Specs    []*api.Job       // what a rollback to the last good release would run
}

// Split describes which services run which release in a partly deployed project. It returns nil if the project is not
// in that state.
func (p *Project) Split() *Split {
	if !p.mayBePartlyDeployed() {
		return nil
	}

	// The project is split if some service runs a release other than the last successful one.
	lastGood := p.lastSuccessful()
	services := p.servicesByRelease()
	for number := range services {
		if number != lastGood.Number {
			return &Split{Good: lastGood.Number, Since: p.newest().StartedAt, Services: services, Specs: p.specsToRestore(lastGood)}
		}
	}
	return nil
}

// specsToRestore returns the stored specs of the release's services, except for migrations, which a rollback does not run again.
func (p *Project) specsToRestore(release *record.ProjectRelease) (specs []*api.Job) {
	for _, service := range release.Services {
		isMigration := p.job(service.Job) != nil && p.isMigration(release, service)
		if spec := p.spec(service); spec != nil && !isMigration {
			specs = append(specs, spec)
		}
	}
	return specs
}

// mayBePartlyDeployed reports whether the last deploy may have updated only some of the project's services.
func (p *Project) mayBePartlyDeployed() bool {
	lastGood := p.lastSuccessful()
	isDeploying := p.lockHolder() != ""
	if lastGood == nil || isDeploying {
		return false
	}

	newest := p.newest()
	if newest == lastGood {
		// A release is renumbered after concurrent deploys during a partition.
		return p.wasRenumbered(newest)
	}
	state := p.state(newest)
	return state == api.ReleaseFailed || state == api.ReleaseInterrupted
}

// servicesByRelease maps release numbers to the names of the services that currently run that release. It covers the
// services of the newest release, except for stopped ones and those that run once, such as database migrations.
func (p *Project) servicesByRelease() map[int][]string {
	newest := p.newest()
	names := map[int][]string{}
	for _, service := range newest.Services {
		release := p.releaseOf(service.Job)
		if release == nil {
			continue
		}
		if p.job(service.Job).Stopped || p.isMigration(newest, service) {
			continue
		}
		names[release.Number] = append(names[release.Number], service.Name)
	}
	return names
}

// isMigration reports whether a service runs once per release: it is an unscheduled batch job, or another service waits for it to
// complete. The service's job must exist.
func (p *Project) isMigration(r *record.ProjectRelease, s record.ReleasedService) bool {
	awaits := func(other record.ReleasedService) bool { return other.DependsOn[s.Name] == conditionCompleted }
	return p.job(s.Job).Lifecycle().HasOneRun() || slices.ContainsFunc(r.Services, awaits)
}

// isEmpty reports whether the project has no running deploy, and none of the jobs in its releases exists. An unreadable job counts as
// existing.
func (p *Project) isEmpty() bool {
	if p.lockHolder() != "" {
		return false
	}
	exists := func(name string) bool { return p.job(name) != nil || !p.w.Index.CanRead(name) }
	return !p.anyJob(exists)
}

// wasRemoved reports whether the project is empty because a user removed its jobs. It requires a tombstone that is no older than the
// newest release, because the records of unknown jobs may simply not have arrived yet.
func (p *Project) wasRemoved() bool {
	if len(p.releases) == 0 || !p.isEmpty() {
		return false
	}
	return p.anyJob(func(name string) bool {
		j := p.w.Index.Job(name)
		return j != nil && !j.UpdatedAt.Before(p.newest().StartedAt)
	})
}

// anyJob reports whether the predicate is true for the name of any job whose spec is stored in a release.
func (p *Project) anyJob(predicate func(name string) bool) bool {
	for _, release := range slices.Backward(p.releases) {
		for _, service := range release.Services {
			if service.SpecID != "" && predicate(service.Job) {
				return true
			}
		}
	}
	return false
}

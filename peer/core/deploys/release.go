package deploys

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Begin starts a new release and returns its number. The deploy must hold the project's lock. A retry returns the same number.
func (e *Edit) Begin(request api.ReleaseBegin) (int, error) {
	if e.lockHolder() != request.Deploy {
		return 0, api.Errorf(api.Stale, "this deploy no longer holds the lock on %s", e.Name).
			WithHint("to see what was deployed since, run: orch history -p %s", e.Name)
	}
	if open := e.openReleaseOf(request.Deploy); open != nil {
		return open.Number, nil
	}

	e.storeDerivedState()
	if e.needsBaseline(request) {
		e.recordBaseline(request)
	}
	e.prune(request.BackTo)

	release := e.newRelease(request.Deploy)
	release.Deploy = request.Deploy
	release.Deployer = e.w.Index.ProjectLocks[e.Name].Deployer
	release.Commit = request.Commit
	release.RollbackTo = request.BackTo
	release.Subject = request.Subject
	for _, service := range request.Services {
		release.Services = append(release.Services, record.ReleasedService{DeployedService: service})
	}
	e.addOthersUnchanged(release)

	e.add(release)
	e.removeUnusedSpecs()
	return release.Number, nil
}

// storeDerivedState stores the derived outcomes and numbers of existing releases, which can no longer be derived once a new release starts.
func (e *Edit) storeDerivedState() {
	e.Maintain(mayLackJobs)
	for _, release := range e.releases {
		hasUnrecordedFailure := release.Outcome != api.DeployFailed && e.state(release) == api.ReleaseFailed
		if hasUnrecordedFailure {
			e.writable(release).Outcome = api.DeployFailed
		} else if e.wasRenumbered(release) {
			e.writable(release) // queues the new number for writing
		}
	}
}

// newRelease returns a release with the next number, whose key no other deploy uses.
func (e *Edit) newRelease(deploy string) *record.ProjectRelease {
	r := &record.ProjectRelease{Number: 1, StartedAt: e.w.Now.UTC()}
	if last := e.newest(); last != nil {
		r.Number = last.Number + 1
	}
	r.Key = record.ProjectKey{Project: e.Name, ID: fmt.Sprintf("%d-%s", r.Number, deploy)}
	r.Stamp = e.writer.FirstStamp(record.NextIncarnation(e.w.Now.UnixMilli(), e.w.Index.ProjectReleases[r.Key]))
	return r
}

func (e *Edit) add(r *record.ProjectRelease) {
	e.releases = append(e.releases, r)
	e.values = append(e.values, r)
}

// recordBaseline saves the current state of the project's jobs as a release, so that the coming deploy can be rolled back.
func (e *Edit) recordBaseline(request api.ReleaseBegin) {
	baseline := e.newRelease(request.Deploy)
	baseline.Outcome = api.DeploySucceeded
	for _, planned := range request.Services {
		if job := e.job(planned.Job); job != nil {
			e.addUnchanged(baseline, job, planned)
		}
	}
	e.addOthersUnchanged(baseline)
	if len(baseline.Services) == 0 {
		return
	}

	for i, service := range baseline.Services {
		baseline.Services[i].Changed = e.changesSince(e.newest(), service.Job)
	}
	e.add(baseline)
}

// changesSince lists the fields of an existing job that have changed since the release. It returns nil if the release
// has no spec for the job.
func (e *Edit) changesSince(release *record.ProjectRelease, jobName string) []string {
	service := serviceIn(release, jobName)
	if service == nil {
		return nil
	}
	oldSpec := e.spec(*service)
	if oldSpec == nil {
		return nil
	}
	return changedFields(*oldSpec, e.job(jobName).Spec)
}

// needsBaseline reports whether the current state of the jobs must be saved as a release before a deploy starts.
func (e *Edit) needsBaseline(request api.ReleaseBegin) bool {
	newest := e.newest()
	if newest == nil {
		// The jobs may have been deployed by orch 0.4.0 or earlier, which stored no releases.
		return true
	}
	return newest == e.lastSuccessful() && e.changedByHand(request)
}

// changedByHand reports whether the project's jobs differ from the newest release.
func (e *Edit) changedByHand(request api.ReleaseBegin) bool {
	newest := e.newest()
	for _, service := range newest.Services {
		// A stopped or removed job is a difference, unless the coming deploy starts it again.
		if e.isStoppedOrRemoved(service.Job) && !plansJob(request, service.Job) {
			return true
		}

		exists := e.job(service.Job) != nil
		if exists && !e.matchesRelease(&service, tuningFields) {
			return true
		}
	}

	addedJobs := e.jobsOutside(newest)
	return len(addedJobs) > 0
}

// plansJob reports whether the requested deploy will write the named job.
func plansJob(request api.ReleaseBegin, jobName string) bool {
	return slices.ContainsFunc(request.Services, func(s api.DeployedService) bool { return s.Job == jobName })
}

// jobsOutside returns the project's jobs that are not part of the release, except for stopped jobs and one-off commands.
func (e *Edit) jobsOutside(release *record.ProjectRelease) []*record.Job {
	var jobs []*record.Job
	for _, job := range e.w.Index.Find(index.ByProject, e.Name) {
		if e.isStoppedOrRemoved(job.Spec.Name) || e.isOneOff(job) {
			continue
		}
		if serviceIn(release, job.Spec.Name) == nil {
			jobs = append(jobs, job)
		}
	}
	return jobs
}

// isOneOff reports whether the job is a one-off command: it is attended, or runs once and is not in the newest release.
func (e *Edit) isOneOff(job *record.Job) bool {
	if job.Spec.Attended {
		return true
	}
	return job.Lifecycle().HasOneRun() && serviceIn(e.newest(), job.Spec.Name) == nil
}

// addOthersUnchanged adds the project's remaining jobs to the release, marked as untouched by the deploy.
func (e *Edit) addOthersUnchanged(r *record.ProjectRelease) {
	for _, j := range e.jobsOutside(r) {
		e.addUnchanged(r, j, api.DeployedService{Name: e.serviceName(r, j.Spec.Name), Job: j.Spec.Name})
	}
}

// serviceName derives a service name for a job that no deploy has named, such as "web" for the job shop-web. If the release already has a
// service of that name, the result is "job shop-web".
func (e *Edit) serviceName(release *record.ProjectRelease, job string) string {
	name := strings.TrimPrefix(job, e.Name+"-")
	for _, service := range release.Services {
		if service.Name == name {
			return "job " + job
		}
	}
	return name
}

// addUnchanged adds a job to the release in its current state, marked as untouched by the deploy. The fallback
// describes the service if no release does.
func (e *Edit) addUnchanged(release *record.ProjectRelease, job *record.Job, fallback api.DeployedService) {
	service := record.ReleasedService{DeployedService: e.describeService(job, fallback), Unchanged: true}
	e.setSpec(release, &service, job.PublicSpec())
	release.Services = append(release.Services, service)
}

// describeService returns the description of a job to store in a new release. It prefers that of the release that the job
// currently runs. Otherwise it takes the one in the newest release, or else the fallback, and updates the image.
func (e *Edit) describeService(job *record.Job, fallback api.DeployedService) api.DeployedService {
	name := fallback.Job
	if matching := serviceIn(e.releaseOf(name), name); matching != nil {
		return matching.DeployedService
	}

	description := fallback
	if newest := serviceIn(e.newest(), name); newest != nil {
		description = newest.DeployedService
	}
	description.Image = job.Spec.Image
	return description
}

// RecordJobWrite adds a job's new spec to the release that is being deployed, and notes which fields changed. It ignores
// jobs that are not part of that deploy. old is nil for a new job.
func (e *Edit) RecordJobWrite(old *record.Job, written api.Job) {
	open := e.openReleaseOf(e.lockHolder())
	if !deployWrites(open, written.Name) {
		return
	}

	release := e.writable(open)
	service := serviceIn(release, written.Name)
	e.setSpec(release, service, &written)
	if e.addsService(old, service.Job) {
		service.Added = true
		return
	}

	fields := slices.Concat(service.Changed, changedFields(old.Spec, written))
	slices.Sort(fields)
	service.Changed = slices.Compact(fields)
}

// deployWrites reports whether the release's deploy planned to write the named job. The release may be nil.
func deployWrites(release *record.ProjectRelease, jobName string) bool {
	service := serviceIn(release, jobName)
	return service != nil && !service.Unchanged
}

// addsService reports whether writing the named job adds a service to the project, given the job's old version or nil.
func (e *Edit) addsService(old *record.Job, jobName string) bool {
	if old == nil || old.Removed {
		return true
	}
	return old.Stopped && serviceIn(e.lastSuccessful(), jobName) == nil
}

// End records the outcome of a deploy in its release, and prunes old releases. A retry does nothing.
func (e *Edit) End(end api.ReleaseEnd) {
	open := e.openReleaseOf(end.Deploy)
	if open == nil {
		return
	}

	if end.Outcome == api.DeployRefused {
		if !slices.ContainsFunc(open.Services, wasChanged) {
			e.discardReleasesOf(end.Deploy)
			return
		}
		end.Outcome = api.DeployFailed
	}

	// A rollback may change no job, for example if it keeps all mounts. Keep its release anyway, so that the next
	// rollback goes further back.
	mustKeep := rollsBackFurther(open, e.lastSuccessful())
	release := e.writable(open)
	e.setOutcome(release, end.Outcome)
	if !mustKeep {
		e.mergeIfUnchanged(release)
	}

	// Keep the target of a rollback that has not succeeded yet.
	rollbackTarget := 0
	if end.Outcome != api.DeploySucceeded {
		rollbackTarget = release.RollbackTo
	}
	e.prune(rollbackTarget)
	e.removeUnusedSpecs()
}

func wasChanged(service record.ReleasedService) bool {
	return service.Added || len(service.Changed) > 0
}

// discardReleasesOf removes the release of a deploy, and the baseline that the deploy may have recorded.
func (e *Edit) discardReleasesOf(deploy string) {
	for _, release := range slices.Clone(e.releases) {
		if strings.HasSuffix(release.Key.ID, "-"+deploy) {
			e.remove(release)
		}
	}
	e.removeUnusedSpecs()
}

// rollsBackFurther reports whether the release is a rollback to something other than the last successful release, or
// the release which that one restored.
func rollsBackFurther(release, lastGood *record.ProjectRelease) bool {
	isRollback := release.RollbackTo != 0
	if !isRollback || lastGood == nil {
		return false
	}
	return release.RollbackTo != lastGood.Number && release.RollbackTo != lastGood.RollbackTo
}

// setOutcome records how a deploy ended, and finalizes its release. The release must come from [Edit.writable].
func (e *Edit) setOutcome(release *record.ProjectRelease, outcome api.DeployOutcome) {
	previousGood := e.lastSuccessful()
	release.Outcome = outcome

	// Drop the jobs that the deploy did not write and that have been stopped or removed since.
	wasPruned := func(s record.ReleasedService) bool { return s.Unchanged && e.isStoppedOrRemoved(s.Job) }
	release.Services = slices.DeleteFunc(release.Services, wasPruned)
	if outcome != api.DeploySucceeded {
		return
	}

	e.finalizeSuccess(release)

	// Mark a release that equals the last successful one as a rollback to it. Otherwise the next rollback would change
	// nothing.
	isRollback := release.RollbackTo != 0
	if isRollback || previousGood == nil {
		return
	}
	if sameVersions(release, previousGood) {
		release.RollbackTo = previousGood.Number
		release.IsRepeat = true
	}
}

// mergeIfUnchanged merges a release that changed nothing into the preceding release.
func (e *Edit) mergeIfUnchanged(release *record.ProjectRelease) {
	position := slices.Index(e.releases, release)
	if position <= 0 {
		return
	}
	predecessor := e.releases[position-1]
	if !e.isRepeatOf(release, predecessor) {
		return
	}

	if predecessor.Outcome != api.DeploySucceeded {
		predecessor = e.writable(predecessor)
		predecessor.Outcome = release.Outcome
	}

	// The same files may now come from another computer or directory.
	for _, service := range release.Services {
		if !slices.Equal(service.Sources, serviceIn(predecessor, service.Job).Sources) {
			predecessor = e.writable(predecessor)
			serviceIn(predecessor, service.Job).Sources = service.Sources
		}
	}
	e.remove(release)
}

// sameVersions reports whether two releases have the same jobs with the same specifications.
func sameVersions(a, b *record.ProjectRelease) bool {
	if len(a.Services) != len(b.Services) {
		return false
	}
	for _, service := range a.Services {
		other := serviceIn(b, service.Job)
		if other == nil || other.SpecID != service.SpecID {
			return false
		}
	}
	return true
}

// finalizeSuccess finalizes the release of a successful deploy.
func (e *Edit) finalizeSuccess(release *record.ProjectRelease) {
	// Fill in the specs of jobs that were written through a node that did not record them.
	for i := range release.Services {
		service := &release.Services[i]
		job := e.job(service.Job)
		if job != nil && service.SpecID == "" {
			e.setSpec(release, service, job.PublicSpec())
		}
	}

	// While a job is paused at its canaries, the release does not count as successful.
	if e.waitsAtCanaries(release) {
		release.Outcome = api.DeployUnwatched
	}
}

// isRepeatOf reports whether a release changes nothing compared with its predecessor, and neither of the two has failed.
func (e *Edit) isRepeatOf(release, predecessor *record.ProjectRelease) bool {
	if release.Outcome == api.DeployFailed || predecessor.Outcome == api.DeployFailed {
		return false
	}
	if len(release.Services) != len(predecessor.Services) {
		return false
	}

	for _, service := range release.Services {
		previous := serviceIn(predecessor, service.Job)
		if !e.isServiceUnchanged(service, previous) {
			return false
		}
	}
	return true
}

// isServiceUnchanged reports whether a deploy left the service as it was in the previous release.
func (e *Edit) isServiceUnchanged(service record.ReleasedService, previous *record.ReleasedService) bool {
	if service.SpecID == "" {
		// No version of the job was recorded.
		return false
	}
	if service.Added || len(service.Changed) > 0 {
		return false
	}
	if previous == nil || !e.matchesRelease(previous, tuningFields) {
		return false
	}
	return service.Image == previous.Image && maps.Equal(service.DependsOn, previous.DependsOn)
}

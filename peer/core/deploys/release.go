package deploys

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Begin starts a new release and returns its number. The deploy must hold the project's lock. A retry returns the same number.
func (e *Edit) Begin(b api.ReleaseBegin) (int, error) {
	if e.holder() != b.Deploy {
		return 0, api.Errorf(api.Stale, "this deploy no longer holds the lock on %s", e.Name).
			WithHint("to see what was deployed since, run: orch history -p %s", e.Name)
	}
	if r := e.openReleaseOf(b.Deploy); r != nil {
		return r.Number, nil
	}

	e.settle()
	e.recordBaseline(b)
	e.prune(b.BackTo)

	r := e.newRelease(b.Deploy)
	r.Deploy, r.Deployer = b.Deploy, e.w.Index.ProjectLocks[e.Name].Deployer
	r.Commit, r.BackTo = b.Commit, b.BackTo
	r.Subject = b.Subject
	for _, s := range b.Services {
		r.Services = append(r.Services, record.ReleasedService{DeployedService: s})
	}
	e.addOthersUntouched(r)

	e.add(r)
	e.removeUnusedSpecs()
	return r.Number, nil
}

// settle stores the derived outcomes and numbers of existing releases, which can no longer be derived once a new release starts.
func (e *Edit) settle() {
	e.Maintain(false)
	for _, r := range e.releases {
		if r.Outcome != api.DeployFailed && e.state(r) == api.ReleaseFailed {
			e.change(r).Outcome = api.DeployFailed
		} else if e.wasRenumbered(r) {
			e.change(r)
		}
	}
}

// newRelease returns a release with the next number, whose key no other deploy uses.
func (e *Edit) newRelease(deploy string) *record.ProjectRelease {
	r := &record.ProjectRelease{Number: 1, Began: e.w.Now.UTC()}
	if last := e.newest(); last != nil {
		r.Number = last.Number + 1
	}
	r.Key = record.ProjectKey{Project: e.Name, ID: fmt.Sprintf("%d-%s", r.Number, deploy)}
	r.Stamp = e.writer.First(record.NextIncarnation(e.w.Now.UnixMilli(), e.w.Index.ProjectReleases[r.Key]))
	return r
}

func (e *Edit) add(r *record.ProjectRelease) {
	e.releases = append(e.releases, r)
	e.values = append(e.values, r)
}

// recordBaseline saves the current state of the project's jobs as a release, so that the coming deploy can be rolled back. This is needed
// if the jobs were deployed by orch 0.4.0, which kept no releases, or were changed by hand since the last release.
func (e *Edit) recordBaseline(request api.ReleaseBegin) {
	last := e.newest()
	if last != nil && (last != e.current() || !e.changedByHand(request)) {
		return
	}

	r := e.newRelease(request.Deploy)
	r.Outcome = api.DeploySucceeded
	for _, planned := range request.Services {
		if j := e.job(planned.Job); j != nil {
			e.addUntouched(r, j, planned)
		}
	}
	e.addOthersUntouched(r)

	for i, s := range r.Services {
		if previous := serviceIn(last, s.Job); previous != nil && e.spec(*previous) != nil {
			r.Services[i].Changed = changes(*e.spec(*previous), e.job(s.Job).Spec)
		}
	}

	if len(r.Services) > 0 {
		e.add(r)
	}
}

// changedByHand reports whether the project's jobs differ from the newest release. A stopped or removed job does not count as a
// difference if the coming deploy starts it again.
func (e *Edit) changedByHand(b api.ReleaseBegin) bool {
	for _, s := range e.newest().Services {
		j := e.job(s.Job)
		down := j == nil || j.Stopped
		planned := slices.ContainsFunc(b.Services, func(p api.DeployedService) bool { return p.Job == s.Job })
		if down && !planned || j != nil && !e.matchesRelease(&s, tuning) {
			return true
		}
	}
	return len(e.jobsOutside(e.newest())) > 0
}

// jobsOutside returns the project's jobs that are not part of the release, except for stopped jobs and one-off commands.
func (e *Edit) jobsOutside(r *record.ProjectRelease) (out []*record.Job) {
	for _, j := range e.w.Index.SortedJobs() {
		name := j.Spec.Name
		if e.job(name) == nil || j.Stopped || serviceIn(r, name) != nil {
			continue
		}
		if oneOff := j.Spec.Attended || j.Lifecycle().HasOneRun() && serviceIn(e.newest(), name) == nil; !oneOff {
			out = append(out, j)
		}
	}
	return out
}

// addOthersUntouched adds the project's remaining jobs to the release, marked as untouched by the deploy.
func (e *Edit) addOthersUntouched(r *record.ProjectRelease) {
	for _, j := range e.jobsOutside(r) {
		e.addUntouched(r, j, api.DeployedService{Name: e.serviceName(r, j.Spec.Name), Job: j.Spec.Name})
	}
}

// serviceName derives a service name for a job that no deploy has named, such as "web" for the job shop-web. If the release already has a
// service of that name, the result is "job shop-web".
func (e *Edit) serviceName(r *record.ProjectRelease, job string) string {
	name := strings.TrimPrefix(job, e.Name+"-")
	if slices.ContainsFunc(r.Services, func(s record.ReleasedService) bool { return s.Name == name }) {
		return "job " + job
	}
	return name
}

// addUntouched adds a job to the release in its current state, marked as untouched by the deploy. The service description is taken from the
// release that the job matches, or else from the newest release, or else from the argument.
func (e *Edit) addUntouched(r *record.ProjectRelease, j *record.Job, service api.DeployedService) {
	if s := serviceIn(e.newest(), service.Job); s != nil {
		service = s.DeployedService
	}
	service.Image = j.Spec.Image
	if s := serviceIn(e.releaseOf(service.Job), service.Job); s != nil {
		service = s.DeployedService
	}

	s := record.ReleasedService{DeployedService: service, Carried: true}
	e.setSpec(r, &s, j.PublicSpec())
	r.Services = append(r.Services, s)
}

// Note records a job version that was just written in the release being deployed. It does nothing unless that deploy planned to write the
// job. The old version is nil for a new job.
func (e *Edit) Note(old *record.Job, written api.Job) {
	r := e.openReleaseOf(e.holder())
	if s := serviceIn(r, written.Name); s == nil || s.Carried {
		return
	}

	r = e.change(r)
	s := serviceIn(r, written.Name)
	e.setSpec(r, s, &written)
	if old == nil || old.Removed || old.Stopped && serviceIn(e.current(), s.Job) == nil {
		s.Added = true
		return
	}

	s.Changed = slices.Concat(s.Changed, changes(old.Spec, written))
	slices.Sort(s.Changed)
	s.Changed = slices.Compact(s.Changed)
}

// End records the outcome of a deploy in its release, and prunes old releases. A retry does nothing.
func (e *Edit) End(end api.ReleaseEnd) {
	r := e.openReleaseOf(end.Deploy)
	if r == nil {
		return
	}

	lastGood := e.current()
	// A rollback that keeps all mounts may change no job. It is recorded all the same, so that the next one goes further back.
	goesFurther := lastGood != nil && r.BackTo != 0 && r.BackTo != lastGood.Number && r.BackTo != lastGood.BackTo

	r = e.change(r)
	r.Outcome = end.Outcome
	r.Services = slices.DeleteFunc(r.Services, func(s record.ReleasedService) bool {
		j := e.job(s.Job)
		return s.Carried && (j == nil || j.Stopped) // the deploy has pruned it
	})

	if r.Outcome == api.DeploySucceeded {
		e.complete(r)

		// Mark a release that equals the last successful one. Otherwise the next rollback would change nothing.
		if r.BackTo == 0 && lastGood != nil && sameVersions(r, lastGood) {
			r.BackTo = lastGood.Number
		}
	}

	// A deploy that changed nothing is merged into the preceding release.
	if i := slices.Index(e.releases, r); i > 0 && !goesFurther && e.repeats(r, e.releases[i-1]) {
		if before := e.releases[i-1]; before.Outcome != api.DeploySucceeded {
			e.change(before).Outcome = r.Outcome
		}
		e.remove(r)
	}

	// Keep the target of a rollback that has not succeeded yet.
	target := 0
	if end.Outcome != api.DeploySucceeded {
		target = r.BackTo
	}
	e.prune(target)
	e.removeUnusedSpecs()
}

// sameVersions reports whether two releases have the same jobs with the same specifications.
func sameVersions(a, b *record.ProjectRelease) bool {
	differs := func(s record.ReleasedService) bool {
		other := serviceIn(b, s.Job)
		return other == nil || other.SpecID != s.SpecID
	}
	return len(a.Services) == len(b.Services) && !slices.ContainsFunc(a.Services, differs)
}

// complete finalizes the release of a successful deploy. It fills in the specs of jobs that were written through a node that did not
// record them. If a job is paused at its canaries, the release does not count as successful yet.
func (e *Edit) complete(r *record.ProjectRelease) {
	for i, s := range r.Services {
		if j := e.job(s.Job); j != nil && s.SpecID == "" {
			e.setSpec(r, &r.Services[i], j.PublicSpec())
		}
	}
	if e.waitsAtCanaries(r) {
		r.Outcome = api.DeployUnwatched
	}
}

// repeats reports whether a release changes nothing compared with its predecessor, and neither of the two has failed.
func (e *Edit) repeats(r, predecessor *record.ProjectRelease) bool {
	if r.Outcome == api.DeployFailed || predecessor.Outcome == api.DeployFailed || len(r.Services) != len(predecessor.Services) {
		return false
	}

	for _, s := range r.Services {
		previous := serviceIn(predecessor, s.Job)
		if s.SpecID == "" || s.Added || len(s.Changed) > 0 || !e.matchesRelease(previous, tuning) {
			return false
		}
		if s.Image != previous.Image || !maps.Equal(s.DependsOn, previous.DependsOn) {
			return false
		}
	}
	return true
}

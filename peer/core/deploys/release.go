package deploys

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Begin begins the next release, and returns its number. A repeated request returns the same.
func (e *Edit) Begin(b api.ReleaseBegin) (int, error) {
	if e.holder() != b.Deploy {
		return 0, api.Errorf(api.Stale, "this deploy no longer holds the lock on %s", e.Name).
			WithHint("to see what was deployed since, run: orch history -p %s", e.Name)
	}
	if r := e.openBy(b.Deploy); r != nil {
		return r.Number, nil
	}

	e.settle()
	e.recordFound(b)
	e.prune(b.BackTo)

	r := e.newRelease(b.Deploy)
	r.Deploy, r.Deployer = b.Deploy, e.w.Index.ProjectLocks[e.Name].Deployer
	r.Commit, r.BackTo = b.Commit, b.BackTo
	r.Subject = b.Subject
	for _, s := range b.Services {
		r.Services = append(r.Services, record.ReleasedService{DeployedService: s})
	}
	e.carryOthers(r)

	e.add(r)
	e.removeUnusedSpecs()
	return r.Number, nil
}

// settle stores what can be derived only until the next release begins.
func (e *Edit) settle() {
	e.Tend(false)
	for _, r := range e.releases {
		if r.Outcome != api.DeployFailed && e.state(r) == api.ReleaseFailed {
			e.change(r).Outcome = api.DeployFailed
		} else if e.hasMoved(r) {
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

// recordFound makes a release of the jobs as they are, if 0.4.0 has deployed them or a person has changed them since the last release.
// So there is a way back to what ran before the deploy b.
func (e *Edit) recordFound(b api.ReleaseBegin) {
	last := e.newest()
	if last != nil && (last != e.current() || !e.changedByHand(b)) {
		return
	}

	r := e.newRelease(b.Deploy)
	r.Outcome = api.DeploySucceeded
	for _, planned := range b.Services {
		if j := e.job(planned.Job); j != nil {
			e.carry(r, j, planned)
		}
	}
	e.carryOthers(r)

	for i, s := range r.Services {
		if was := serviceIn(last, s.Job); was != nil && e.spec(*was) != nil {
			r.Services[i].Changed = changes(*e.spec(*was), e.job(s.Job).Spec)
		}
	}

	if len(r.Services) > 0 {
		e.add(r)
	}
}

// changedByHand reports whether the jobs differ from the newest release. That a job is stopped or removed does not count if the deploy b
// starts it again.
func (e *Edit) changedByHand(b api.ReleaseBegin) bool {
	for _, s := range e.newest().Services {
		j := e.job(s.Job)
		down := j == nil || j.Stopped
		planned := slices.ContainsFunc(b.Services, func(p api.DeployedService) bool { return p.Job == s.Job })
		if down && !planned || j != nil && !e.has(&s, tuning) {
			return true
		}
	}
	return len(e.jobsOutside(e.newest())) > 0
}

// jobsOutside returns the jobs of the project that r lacks, except for stopped ones and one-off commands.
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

// carryOthers adds to r the jobs outside of it.
func (e *Edit) carryOthers(r *record.ProjectRelease) {
	for _, j := range e.jobsOutside(r) {
		e.carry(r, j, api.DeployedService{Name: e.serviceName(r, j.Spec.Name), Job: j.Spec.Name})
	}
}

// serviceName returns a name for a job in r that no deploy has named: web for shop-web, unless a service has that name.
func (e *Edit) serviceName(r *record.ProjectRelease, job string) string {
	name := strings.TrimPrefix(job, e.Name+"-")
	if slices.ContainsFunc(r.Services, func(s record.ReleasedService) bool { return s.Name == name }) {
		return "job " + job
	}
	return name
}

// carry adds the job j to r as it is. The service is as the job's release describes it, or else the newest, or else as given.
func (e *Edit) carry(r *record.ProjectRelease, j *record.Job, service api.DeployedService) {
	if s := serviceIn(e.newest(), service.Job); s != nil {
		service = s.DeployedService
	}
	service.Image = j.Spec.Image
	if s := serviceIn(e.releaseOf(service.Job), service.Job); s != nil {
		service = s.DeployedService
	}

	s := record.ReleasedService{DeployedService: service, Carried: true}
	e.setSpec(r, &s, j.AsRead())
	r.Services = append(r.Services, s)
}

// Note gives the open release the version of a job that was just put, if it is to write that job. Old is the version before, or nil.
func (e *Edit) Note(old *record.Job, written api.Job) {
	r := e.openBy(e.holder())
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

// End ends the release that a deploy has begun. A repeated request does nothing.
func (e *Edit) End(end api.ReleaseEnd) {
	r := e.openBy(end.Deploy)
	if r == nil {
		return
	}

	good := e.current()
	// A rollback that keeps all mounts may change no job. It is recorded all the same, so that the next one goes further back.
	goesFurther := good != nil && r.BackTo != 0 && r.BackTo != good.Number && r.BackTo != good.BackTo

	r = e.change(r)
	r.Outcome = end.Outcome
	r.Services = slices.DeleteFunc(r.Services, func(s record.ReleasedService) bool {
		j := e.job(s.Job)
		return s.Carried && (j == nil || j.Stopped) // the deploy has pruned it
	})

	if r.Outcome == api.DeploySucceeded {
		e.complete(r)
		if r.BackTo == 0 && good != nil && sameVersions(r, good) { // else the next rollback would change nothing
			r.BackTo = good.Number
		}
	}

	if i := slices.Index(e.releases, r); i > 0 && !goesFurther && e.repeats(r, e.releases[i-1]) {
		if before := e.releases[i-1]; before.Outcome != api.DeploySucceeded {
			e.change(before).Outcome = r.Outcome
		}
		e.remove(r)
	}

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

// complete gives r, whose deploy has succeeded, the jobs that were written through a node which did not note them. While canaries
// wait, r is not good yet.
func (e *Edit) complete(r *record.ProjectRelease) {
	for i, s := range r.Services {
		if j := e.job(s.Job); j != nil && s.SpecID == "" {
			e.setSpec(r, &r.Services[i], j.AsRead())
		}
	}
	if e.waitsAtCanaries(r) {
		r.Outcome = api.DeployUnwatched
	}
}

// repeats reports whether r has changed nothing since the release before it, and neither has failed.
func (e *Edit) repeats(r, before *record.ProjectRelease) bool {
	if r.Outcome == api.DeployFailed || before.Outcome == api.DeployFailed || len(r.Services) != len(before.Services) {
		return false
	}
	for _, s := range r.Services {
		was := serviceIn(before, s.Job)
		if s.SpecID == "" || s.Added || len(s.Changed) > 0 || !e.has(was, tuning) {
			return false
		}
		if s.Image != was.Image || !maps.Equal(s.DependsOn, was.DependsOn) {
			return false
		}
	}
	return true
}

package deploys

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// completed is the condition of depends_on that makes a service a migration.
const completed = "service_completed_successfully"

// state returns the state of the release as shown to users.
func (p *Project) state(r *record.ProjectRelease) api.ReleaseState {
	switch {
	case r == p.current():
		return api.ReleaseCurrent
	case r.Outcome == api.DeploySucceeded:
		return api.ReleaseReplaced
	case r.Outcome == api.DeployFailed:
		return api.ReleaseFailed
	case r == p.openReleaseOf(p.holder()):
		return api.ReleaseDeploying
	case r != p.newest():
		return api.ReleaseInterrupted
	}
	return p.unwatchedState(r)
}

// unwatchedState derives the state of the newest release from its jobs. It is used when the deploy command exited without reporting
// success or failure.
func (p *Project) unwatchedState(r *record.ProjectRelease) api.ReleaseState {
	state := api.ReleaseDeploying
	if p.waitsAtCanaries(r) {
		state = api.ReleaseCanary
	}

	for _, s := range r.Services {
		switch j := p.job(s.Job); {
		case p.matchesRelease(&s, tuning), s.Carried && j == nil:
			// The job matches the release, or was not part of the deploy and is gone.
		case s.SpecID != "" && j != nil && j.Rollback != nil:
			// The deploy wrote the job, but it was rolled back automatically.
			return api.ReleaseFailed
		default:
			state = api.ReleaseInterrupted
		}
	}
	return state
}

// waitsAtCanaries reports whether the update of any job in the release is paused at its canaries.
func (p *Project) waitsAtCanaries(r *record.ProjectRelease) bool {
	return slices.ContainsFunc(r.Services, func(s record.ReleasedService) bool {
		j := p.job(s.Job)
		return j != nil && j.Spec.Update.Canary > 0
	})
}

// hasBecomeGood reports whether a release that no deploy command is watching has succeeded: every job that it wrote matches the release
// and runs well.
func (p *Project) hasBecomeGood(r *record.ProjectRelease) bool {
	if r == p.openReleaseOf(p.holder()) || p.state(r) != api.ReleaseDeploying {
		return false
	}
	return !slices.ContainsFunc(r.Services, func(s record.ReleasedService) bool { return !s.Carried && !p.runsWell(p.job(s.Job)) })
}

// runsWell reports whether all tasks of the job have its current version, and have either finished successfully or are ready and past the
// update's monitoring period. A scheduled job always qualifies.
func (p *Project) runsWell(j *record.Job) bool {
	if j.Lifecycle().Scheduled {
		return true
	}

	for i := range p.w.Wanted(j) {
		a := p.w.Slots(j.Slot(i))
		if a == nil || a.Hash != j.Hash || a.HoldsUpUpdate(j) {
			return false
		}
		serves := !j.Lifecycle().Batch && a.Good() && p.w.Now.Sub(a.StartedAt).Abs() >= j.Spec.Monitor()
		done := a.State == api.Complete || a.IsOver(j) && a.State != api.Failed
		if !serves && !done {
			return false
		}
	}
	return !j.Stopped
}

// HasConfirmed reports whether the job's current version was requested by a deploy or rollback that succeeded.
func (p *Project) HasConfirmed(j *record.Job) bool {
	return slices.ContainsFunc(p.releases, func(r *record.ProjectRelease) bool {
		s := serviceIn(r, j.Spec.Name)
		return r.Outcome == api.DeploySucceeded && s != nil && !s.Carried && s.ETag == j.ETag
	})
}

// List returns the project's releases in API form, newest first. The caller must not modify the job specs in the result.
func (p *Project) List() []api.ProjectRelease {
	out := []api.ProjectRelease{}
	if p.wasRemoved() {
		return out
	}

	// Show a success right away, even if the next tick has yet to store it.
	if r := p.newest(); r != nil && p.hasBecomeGood(r) {
		good := *r
		good.Outcome = api.DeploySucceeded
		p.releases[len(p.releases)-1] = &good
	}

	active := map[string]*record.ProjectRelease{}
	for _, r := range slices.Backward(p.releases) {
		shown := api.ProjectRelease{
			Number: r.Number, State: p.state(r), Time: r.Began, By: r.Deployer, Commit: r.Commit, BackTo: r.BackTo, Found: r.Deploy == "",
			Subject: r.Subject, Services: []api.ReleasedService{},
		}
		for _, s := range r.Services {
			if _, known := active[s.Job]; !known {
				active[s.Job] = p.releaseOf(s.Job)
			}
			spec := p.spec(s)
			if spec == nil && s.SpecID != "" {
				shown.Missing = append(shown.Missing, "the version of "+s.Job)
			}
			shown.Services = append(shown.Services, api.ReleasedService{
				Service: s.DeployedService, ETag: s.ETag, Added: s.Added, Changed: s.Changed, Active: active[s.Job] == r, Spec: spec,
				End: s.End,
			})
		}
		out = append(out, shown)
	}
	return out
}

// A Split describes a project that was left between two releases.
type Split struct {
	Good     int              // the last good release
	Since    time.Time        // when the newest release began
	Services map[int][]string // by release, the names of the services that have it
}

// Split describes which services run which release in a partly deployed project. That state results from a failed or interrupted deploy,
// or from concurrent deploys during a partition. It returns nil if the project is not in that state. Migrations and stopped jobs are
// ignored.
func (p *Project) Split() *Split {
	current, newest := p.current(), p.newest()
	if current == nil || p.holder() != "" {
		return nil
	}

	state := p.state(newest)
	concurrent := newest == current && p.wasRenumbered(newest)
	if state != api.ReleaseFailed && state != api.ReleaseInterrupted && !concurrent {
		return nil
	}

	split := &Split{Good: current.Number, Since: newest.Began, Services: map[int][]string{}}
	isMixed := false
	for _, s := range newest.Services {
		r := p.releaseOf(s.Job)
		if r == nil || p.job(s.Job).Stopped || p.isMigration(newest, s) {
			continue
		}
		split.Services[r.Number] = append(split.Services[r.Number], s.Name)
		isMixed = isMixed || r != current
	}

	if !isMixed {
		return nil
	}
	return split
}

// isMigration reports whether a service runs once per release: it is an unscheduled batch job, or another service waits for it to
// complete. The service's job must exist.
func (p *Project) isMigration(r *record.ProjectRelease, s record.ReleasedService) bool {
	awaits := func(other record.ReleasedService) bool { return other.DependsOn[s.Name] == completed }
	return p.job(s.Job).Lifecycle().HasOneRun() || slices.ContainsFunc(r.Services, awaits)
}

// isEmpty reports whether the project has no running deploy, and none of the jobs in its releases exists. An unreadable job counts as
// existing.
func (p *Project) isEmpty() bool {
	return p.holder() == "" && !p.anyJob(func(name string) bool { return p.job(name) != nil || !p.w.Index.CanRead(name) })
}

// wasRemoved reports whether the project is empty because a user removed its jobs. It requires a tombstone that is no older than the
// newest release, because the records of unknown jobs may simply not have arrived yet.
func (p *Project) wasRemoved() bool {
	if len(p.releases) == 0 || !p.isEmpty() {
		return false
	}
	return p.anyJob(func(name string) bool {
		j := p.w.Index.Jobs[name]
		return j != nil && !j.UpdatedAt.Before(p.newest().Began)
	})
}

// anyJob reports whether the predicate is true for the name of any job whose spec is stored in a release.
func (p *Project) anyJob(predicate func(name string) bool) bool {
	for _, r := range slices.Backward(p.releases) {
		if slices.ContainsFunc(r.Services, func(s record.ReleasedService) bool { return s.SpecID != "" && predicate(s.Job) }) {
			return true
		}
	}
	return false
}

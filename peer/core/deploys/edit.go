package deploys

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// emptyGrace is how long the releases of a project stay if it has no jobs, and nothing shows that they were removed.
const emptyGrace = time.Hour

// An Edit collects the records of one change to a project. It writes nothing itself.
type Edit struct {
	*Project
	writer record.Writer
	values []record.Value
}

// Edit begins a change by that writer. The project then shows the change, and must not be edited again.
func (p *Project) Edit(writer record.Writer) *Edit { return &Edit{Project: p, writer: writer} }

// Values returns what has to be written.
func (e *Edit) Values() []record.Value { return e.values }

// Records returns what has to be written, encoded.
func (e *Edit) Records() (recs []gossip.Record, err error) {
	for _, v := range e.values {
		r, err := v.Record(e.w.Now)
		if err != nil {
			return nil, err
		}
		if len(r.Value) > gossip.MaxValue {
			return nil, api.Errorf(api.TooLarge, "the service list of %s is too large: %d bytes (limit %d)",
				e.Name, len(r.Value), gossip.MaxValue)
		}
		recs = append(recs, r)
	}
	return recs, nil
}

// Lock does what r asks for, and says who has the lock then.
func (e *Edit) Lock(r api.LockRequest) api.ProjectLock {
	old := e.w.Index.ProjectLocks[e.Name]
	own := old != nil && old.Deploy == r.Deploy && !old.Removed
	var next record.ProjectLock
	switch {
	case own && r.Action == api.LockGiveUp:
		next = *old
		next.Stamp, next.Removed = e.writer.Removal(old.Stamp), true
	case own:
		next = *old
		next.Stamp = e.writer.Next(old.Stamp)
	case r.Action == api.LockTake && (!old.Held(e.w.Now) || e.w.Bug == planted.SharesLock):
		e.Tend(false) // a project that was just removed begins anew
		next = record.ProjectLock{Project: e.Name, Deploy: r.Deploy, Deployer: r.By, Since: e.w.Now.UTC()}
		next.Stamp = e.writer.First(record.NextIncarnation(e.w.Now.UnixMilli(), old))
	case old == nil:
		return api.ProjectLock{}
	default:
		return api.ProjectLock{By: old.Deployer, Since: old.Since}
	}

	e.values = append(e.values, &next)
	return api.ProjectLock{Granted: !next.Removed, By: next.Deployer, Since: next.Since}
}

// Tend does the upkeep that no command triggers. It marks the newest release as good once its jobs are, records which services have
// exited, and deletes the releases of a removed project, since their variables may be secret. Set wholeTable if this node knows all jobs.
func (e *Edit) Tend(wholeTable bool) {
	switch newest := e.newest(); {
	case newest == nil:
	case e.wasRemoved(), wholeTable && e.isEmpty() && e.w.Now.Sub(newest.Began) > emptyGrace:
		for len(e.releases) > 0 {
			e.remove(e.newest())
		}
		e.removeUnusedSpecs()
	case e.hasBecomeGood(newest):
		e.change(newest).Outcome = api.DeploySucceeded
	}

	e.noteEnds()
}

// change returns the next version of r, for the caller to modify.
func (e *Edit) change(r *record.ProjectRelease) *record.ProjectRelease {
	if slices.Contains(e.values, record.Value(r)) {
		return r
	}
	next := *r
	next.Services = slices.Clone(r.Services)
	next.Stamp = e.writer.Next(r.Stamp)
	e.releases[slices.Index(e.releases, r)] = &next
	e.values = append(e.values, &next)
	return &next
}

func (e *Edit) remove(r *record.ProjectRelease) {
	r = e.change(r)
	*r = record.ProjectRelease{Key: r.Key, Stamp: e.writer.Removal(r.Stamp), Removed: true}
	e.releases = slices.DeleteFunc(e.releases, func(other *record.ProjectRelease) bool { return other == r })
}

// prune removes the oldest releases beyond those that are kept, but neither the last good one nor that with the number target, to which a
// rollback has yet to get.
func (e *Edit) prune(target int) {
	mayGo := func(r *record.ProjectRelease) bool { return r != e.current() && r.Number != target }
	for len(e.releases) > api.ProjectReleasesKept {
		e.remove(e.releases[slices.IndexFunc(e.releases, mayGo)])
	}
}

// removeUnusedSpecs removes the project's specifications that no release names.
func (e *Edit) removeUnusedSpecs() {
	unused := map[string]*record.ReleasedJob{}
	for k, j := range e.w.Index.ReleasedJobs {
		if k.Project == e.Name && !j.Removed {
			unused[k.ID] = j
		}
	}

	for _, r := range e.releases {
		for _, s := range r.Services {
			delete(unused, s.SpecID)
		}
	}

	for _, id := range slices.Sorted(maps.Keys(unused)) {
		j := unused[id]
		e.values = append(e.values, &record.ReleasedJob{Key: j.Key, Stamp: e.writer.Removal(j.Stamp), Removed: true})
	}
}

// setSpec gives s, a service of r, the version j of its job. It shares the record of an earlier release if that is the same.
func (e *Edit) setSpec(r *record.ProjectRelease, s *record.ReleasedService, j *api.Job) {
	spec := released(*j)
	s.ETag = j.ETag
	for _, other := range slices.Backward(e.releases) {
		if o := serviceIn(other, s.Job); o != nil && e.spec(*o) != nil && len(spec.Differs(*e.spec(*o))) == 0 {
			s.SpecID = o.SpecID
			return
		}
	}

	s.SpecID = r.Key.ID + "/" + s.Job
	next := &record.ReleasedJob{Key: record.ProjectKey{Project: e.Name, ID: s.SpecID}, Spec: spec, Format: spec.Format()}
	next.Stamp = e.writer.First(record.NextIncarnation(e.w.Now.UnixMilli(), e.w.Index.ReleasedJobs[next.Key]))
	e.values = append(e.values, next)
}

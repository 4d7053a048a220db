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

// emptyGrace is how long releases are kept for a project that has no jobs, when there is no evidence that the jobs were removed.
const emptyGrace = time.Hour

// An Edit collects the records of one change to a project. It writes nothing itself.
type Edit struct {
	*Project
	writer record.Writer
	values []record.Value
}

// Edit starts a change to the project. The change is applied to this Project value too, so Edit must be called only once on it.
func (p *Project) Edit(writer record.Writer) *Edit { return &Edit{Project: p, writer: writer} }

// Values returns the values that the caller must write to the table.
func (e *Edit) Values() []record.Value { return e.values }

// Records returns the encoded records that the caller must write to the table. It fails if one is too large.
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

// Lock acquires, renews or releases the project's deploy lock, and returns the resulting state of the lock.
func (e *Edit) Lock(request api.LockRequest) api.ProjectLock {
	old := e.w.Index.ProjectLocks[e.Name]
	isHolder := old != nil && old.Deploy == request.Deploy && !old.Removed
	var next record.ProjectLock
	switch {
	case isHolder && request.Action == api.LockGiveUp:
		next = *old
		next.Stamp, next.Removed = e.writer.Removal(old.Stamp), true
	case isHolder:
		// Renew the lock.
		next = *old
		next.Stamp = e.writer.Next(old.Stamp)
	case request.Action == api.LockTake && (!old.Held(e.w.Now) || e.w.Bug == planted.SharesLock):
		// Acquire the lock if it is free. SharesLock is a bug that only the simulator sets.
		e.Maintain(false) // clears the history of a project that was just removed
		next = record.ProjectLock{Project: e.Name, Deploy: request.Deploy, Deployer: request.By, Since: e.w.Now.UTC()}
		next.Stamp = e.writer.First(record.NextIncarnation(e.w.Now.UnixMilli(), old))
	case old == nil:
		return api.ProjectLock{}
	default:
		return api.ProjectLock{By: old.Deployer, Since: old.Since}
	}

	e.values = append(e.values, &next)
	return api.ProjectLock{Granted: !next.Removed, By: next.Deployer, Since: next.Since}
}

// Maintain does a project's background maintenance. It marks the newest release as successful once its jobs run well, and records which
// services have exited. It also deletes the releases of a removed project, whose environment variables may be secret. Set wholeTable if
// this node knows all jobs.
func (e *Edit) Maintain(wholeTable bool) {
	switch newest := e.newest(); {
	case newest == nil:
		// The project has no releases.
	case e.wasRemoved(), wholeTable && e.isEmpty() && e.w.Now.Sub(newest.Began) > emptyGrace:
		for len(e.releases) > 0 {
			e.remove(e.newest())
		}
		e.removeUnusedSpecs()
	case e.hasBecomeGood(newest):
		e.change(newest).Outcome = api.DeploySucceeded
	}

	e.recordFinalStates()
}

// change returns a writable next version of the release, and queues it for writing. A release that is already queued is returned as it
// is.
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

// remove replaces the release with a tombstone.
func (e *Edit) remove(r *record.ProjectRelease) {
	r = e.change(r)
	*r = record.ProjectRelease{Key: r.Key, Stamp: e.writer.Removal(r.Stamp), Removed: true}
	e.releases = slices.DeleteFunc(e.releases, func(other *record.ProjectRelease) bool { return other == r })
}

// prune removes the oldest releases that exceed the retention limit. It always keeps the last successful release, and the release with
// the target number, which an unfinished rollback still needs.
func (e *Edit) prune(target int) {
	isRemovable := func(r *record.ProjectRelease) bool { return r != e.current() && r.Number != target }
	for len(e.releases) > api.ProjectReleasesKept {
		e.remove(e.releases[slices.IndexFunc(e.releases, isRemovable)])
	}
}

// removeUnusedSpecs removes the project's stored specs that no release refers to.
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

// setSpec stores the job's spec for a service of the release. If a release already has an identical spec, its record is shared.
func (e *Edit) setSpec(release *record.ProjectRelease, service *record.ReleasedService, j *api.Job) {
	spec := releasedSpec(*j)
	service.ETag = j.ETag
	for _, other := range slices.Backward(e.releases) {
		if o := serviceIn(other, service.Job); o != nil && e.spec(*o) != nil && len(spec.Differs(*e.spec(*o))) == 0 {
			service.SpecID = o.SpecID
			return
		}
	}

	service.SpecID = release.Key.ID + "/" + service.Job
	next := &record.ReleasedJob{Key: record.ProjectKey{Project: e.Name, ID: service.SpecID}, Spec: spec, Format: spec.Format()}
	next.Stamp = e.writer.First(record.NextIncarnation(e.w.Now.UnixMilli(), e.w.Index.ReleasedJobs[next.Key]))
	e.values = append(e.values, next)
}

package deploys

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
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
func (e *Edit) Records() ([]gossip.Record, error) {
	var records []gossip.Record
	for _, value := range e.values {
		encoded, err := value.Record(e.w.Now)
		if err != nil {
			return nil, err
		}
		if len(encoded.Value) > gossip.MaxValue {
			return nil, api.Errorf(api.TooLarge, "the service list of project %s is too large: %d bytes (limit %d)",
				e.Name, len(encoded.Value), gossip.MaxValue)
		}
		records = append(records, encoded)
	}
	return records, nil
}

// Lock acquires, renews or releases the project's deploy lock, and returns the resulting state of the lock.
func (e *Edit) Lock(request api.LockRequest) api.ProjectLock {
	lock := e.w.Index.ProjectLocks[e.Name]
	isHolder := lock != nil && !lock.Removed && lock.Deploy == request.Deploy
	if isHolder {
		if request.Action == api.LockGiveUp {
			return e.releaseLock(*lock)
		}
		return e.renewLock(*lock)
	}
	if request.Action == api.LockTake && !lock.Held(e.w.Now) {
		return e.acquireLock(request, lock)
	}

	// The request is denied. Report the last holder, if there is one.
	if lock == nil {
		return api.ProjectLock{}
	}
	return api.ProjectLock{By: lock.Deployer, Since: lock.Since}
}

// acquireLock grants the lock to the requesting deploy. The new record supersedes the old one, which may be nil.
func (e *Edit) acquireLock(request api.LockRequest, old *record.ProjectLock) api.ProjectLock {
	// If the project was just removed, this deploy must not inherit its releases. Maintain deletes them. With mayLackJobs it requires proof
	// of the removal, because a project also looks empty while its jobs have not reached this node.
	e.Maintain(mayLackJobs)

	incarnation := record.NextIncarnation(e.w.Now.UnixMilli(), old)
	return e.writeLock(record.ProjectLock{
		Project:  e.Name,
		Deploy:   request.Deploy,
		Deployer: request.By,
		Since:    e.w.Now.UTC(),
		Stamp:    e.writer.FirstStamp(incarnation),
	})
}

// renewLock extends the lock for its holder.
func (e *Edit) renewLock(lock record.ProjectLock) api.ProjectLock {
	lock.Stamp = e.writer.NextStamp(lock.Stamp)
	return e.writeLock(lock)
}

// releaseLock replaces the lock with a tombstone.
func (e *Edit) releaseLock(lock record.ProjectLock) api.ProjectLock {
	lock.Stamp = e.writer.RemovalStamp(lock.Stamp)
	lock.Removed = true
	return e.writeLock(lock)
}

// writeLock queues the lock's record for writing, and returns its API representation.
func (e *Edit) writeLock(lock record.ProjectLock) api.ProjectLock {
	e.values = append(e.values, &lock)
	return api.ProjectLock{Granted: !lock.Removed, By: lock.Deployer, Since: lock.Since}
}

// mayLackJobs tells [Edit.Maintain] that this node may not know all jobs.
const mayLackJobs = false

// Maintain brings the project's release history up to date with its jobs. It deletes the history if the project was
// removed or has long had no jobs. Otherwise it records a late success of the newest release, and which services have
// exited.
func (e *Edit) Maintain(knowsAllJobs bool) {
	newest := e.newest()
	if newest == nil {
		return
	}

	isAbandoned := knowsAllJobs && e.isEmpty() && e.w.Now.Sub(newest.StartedAt) > emptyGrace
	if isAbandoned || e.wasRemoved() {
		// Keep no history, because the environment variables in it may be secret.
		e.removeAll()
		return
	}

	if e.succeededUnwatched(newest) {
		e.writable(newest).Outcome = api.DeploySucceeded
	}
	e.recordFinalStates()
}

// removeAll removes all releases of the project, and their specs.
func (e *Edit) removeAll() {
	for len(e.releases) > 0 {
		e.remove(e.newest())
	}
	e.removeUnusedSpecs()
}

// writable returns a copy of the release that the caller may modify. The copy replaces the original in the project, and is
// stored with this edit. Calling writable on the copy returns the same copy.
func (e *Edit) writable(release *record.ProjectRelease) *record.ProjectRelease {
	if slices.Contains(e.values, record.Value(release)) {
		return release
	}

	next := *release
	next.Services = slices.Clone(release.Services)
	next.Stamp = e.writer.NextStamp(release.Stamp)

	position := slices.Index(e.releases, release)
	e.releases[position] = &next
	e.values = append(e.values, &next)
	return &next
}

// remove replaces the release with a tombstone.
func (e *Edit) remove(release *record.ProjectRelease) {
	queued := e.writable(release)
	*queued = record.ProjectRelease{Key: queued.Key, Stamp: e.writer.RemovalStamp(queued.Stamp), Removed: true}
	e.releases = slices.DeleteFunc(e.releases, func(other *record.ProjectRelease) bool { return other == queued })
}

// prune removes the oldest releases that exceed the retention limit. It always keeps the last successful release, and the release with
// the target number, which an unfinished rollback still needs.
func (e *Edit) prune(target int) {
	isRemovable := func(r *record.ProjectRelease) bool { return r != e.lastSuccessful() && r.Number != target }
	for len(e.releases) > api.ProjectReleasesKept {
		e.remove(e.releases[slices.IndexFunc(e.releases, isRemovable)])
	}
}

// removeUnusedSpecs removes the project's stored specs that no release refers to.
func (e *Edit) removeUnusedSpecs() {
	unused := map[string]*record.ReleasedJob{}
	for key, spec := range e.w.Index.ReleasedJobs {
		if key.Project == e.Name && !spec.Removed {
			unused[key.ID] = spec
		}
	}

	for _, release := range e.releases {
		for _, service := range release.Services {
			delete(unused, service.SpecID)
		}
	}

	for _, id := range slices.Sorted(maps.Keys(unused)) {
		spec := unused[id]
		tombstone := &record.ReleasedJob{Key: spec.Key, Stamp: e.writer.RemovalStamp(spec.Stamp), Removed: true}
		e.values = append(e.values, tombstone)
	}
}

// setSpec stores the job's spec for a service of the release. If a release already has an identical spec, its record is shared.
func (e *Edit) setSpec(release *record.ProjectRelease, service *record.ReleasedService, job *api.Job) {
	spec := releasedSpec(*job)
	service.ETag = job.ETag
	if id, found := e.findSpec(service.Job, spec); found {
		service.SpecID = id
		return
	}

	// The spec is new. Its record must supersede any earlier record with the same key.
	service.SpecID = release.Key.ID + "/" + service.Job
	key := record.ProjectKey{Project: e.Name, ID: service.SpecID}
	incarnation := record.NextIncarnation(e.w.Now.UnixMilli(), e.w.Index.ReleasedJobs[key])
	e.values = append(e.values, &record.ReleasedJob{
		Key:    key,
		Spec:   spec,
		Format: spec.Format(),
		Stamp:  e.writer.FirstStamp(incarnation),
	})
}

// findSpec searches the releases, newest first, for an identical spec of the named job, and returns its ID.
func (e *Edit) findSpec(jobName string, spec api.Job) (id string, found bool) {
	for _, release := range slices.Backward(e.releases) {
		service := serviceIn(release, jobName)
		if service == nil {
			continue
		}

		stored := e.spec(*service)
		if stored != nil && len(spec.Differs(*stored)) == 0 {
			return service.SpecID, true
		}
	}
	return "", false
}

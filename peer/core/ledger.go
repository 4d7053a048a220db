package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// Ledger accounts for the resources and ports that this node has committed to tasks. It also tracks which slots have an
// operation in progress, because a starting task needs resources before its container exists.
type Ledger struct {
	*basis
	table   *Table
	machine *Machine

	busy      map[record.SlotKey]*work // the slots on whose containers flows are working
	cache     ledgerCache
	changes   index.Cursor  // the jobs to count again
	countedAt ledgerVersion // zero if the cache is outdated whatever the version

	finishing map[string]world.Finishing // by container ID; snapshots share the map, so a change replaces it
}

// ledgerVersion changes when a record of this node's tasks changes or the containers are listed.
type ledgerVersion struct {
	records  uint64 // Index.CommitmentVersion
	listings uint64 // Machine.listings
}

// ledgerCache holds the last count of this node's committed resources.
type ledgerCache struct {
	taskCounts
	ledger bidding.Ledger
	byJob  map[string]taskCounts // each job's share; only jobs that have one, or a claim
}

type taskCounts struct {
	tasks    int // attempts in the ledger
	starting int // how many of these attempts do not run yet
}

// add counts further claims and tasks of a job.
func (c *ledgerCache) add(job string, claims []bidding.Claim, counts taskCounts) {
	c.ledger = c.ledger.With(claims...)
	c.tasks += counts.tasks
	c.starting += counts.starting

	share := c.byJob[job]
	c.byJob[job] = taskCounts{tasks: share.tasks + counts.tasks, starting: share.starting + counts.starting}
}

// remove subtracts all claims and tasks of a job.
func (c *ledgerCache) remove(job string) {
	share, counted := c.byJob[job]
	if !counted {
		return
	}

	c.ledger = c.ledger.WithoutJob(job)
	c.tasks -= share.tasks
	c.starting -= share.starting
	delete(c.byJob, job)
}

// Committed returns the resources and ports that this node has committed to tasks, and the number of tasks. It includes
// assigned slots, existing containers, and starts in progress. If a record and its container disagree, the larger value
// counts until the engine reports the container gone.
func (l *Ledger) Committed() (bidding.Ledger, int) {
	current := ledgerVersion{records: l.index.CommitmentVersion, listings: l.machine.listings}
	if l.countedAt != current || l.countedAt == (ledgerVersion{}) {
		l.countChanges()
		l.countedAt = current
	}
	return l.cache.ledger, l.cache.tasks
}

// hasArrivedSince reports whether the job has a task on this node, but no running container that started before the given time. It
// counts tasks as of the last call of [Ledger.Committed].
func (l *Ledger) hasArrivedSince(job *record.Job, since time.Time) bool {
	name := job.Spec.Name
	ranBefore := func(c action.Container) bool { return c.State == runtime.Running && c.StartedAt.Before(since) }
	return l.cache.byJob[name].tasks > 0 && !slices.ContainsFunc(l.machine.byJob[name], ranBefore)
}

// countChanges brings the cache up to date.
func (l *Ledger) countChanges() {
	names, all := l.changes.Next(l.index, l.machine.listing.At)
	if all {
		l.cache = l.countAll()
		return
	}
	for _, job := range names {
		l.recount(&l.cache, job)
	}

	if l.cfg.Mismatch == nil {
		return
	}
	got, want := l.cache, l.countAll()
	if got.taskCounts != want.taskCounts || got.ledger.Used() != want.ledger.Used() {
		l.cfg.Mismatch(fmt.Sprintf("the ledger has %v of %v instead of %v of %v",
			got.ledger.Used(), got.byJob, want.ledger.Used(), want.byJob))
	}
}

// countAll returns a new count of all jobs.
func (l *Ledger) countAll() ledgerCache {
	cache := ledgerCache{ledger: bidding.NewLedger(l.cfg.Capacity, nil), byJob: map[string]taskCounts{}}
	for _, job := range l.machine.localJobs() {
		l.recount(&cache, job)
	}

	// A start can outlast its slot's record.
	for key := range l.busy {
		if _, counted := cache.byJob[key.Job]; !counted {
			l.recount(&cache, key.Job)
		}
	}
	return cache
}

// noteAccepted adds a newly accepted task to the cached resource totals. A node can win hundreds of tasks at once, and a
// recount of the job after each would be too slow.
func (l *Ledger) noteAccepted(job *record.Job, key record.SlotKey) {
	if l.countedAt == (ledgerVersion{}) || l.countedAt.records+1 != l.index.CommitmentVersion {
		// The slot's record is not the only change since the last count, so a recount is needed.
		return
	}

	claim := l.claimOf(job, l.index.Slot(key))
	l.cache.add(key.Job, []bidding.Claim{claim}, taskCounts{tasks: 1, starting: 1})
	l.countedAt.records = l.index.CommitmentVersion
}

// recount replaces a job's share of the cache. It adds up the resources and ports of the job's
// assigned tasks, its containers, and its starts in progress.
func (l *Ledger) recount(cache *ledgerCache, job string) {
	slots := l.machine.slotsOf(job)
	claims, countedEpochs := l.assignmentClaims(slots, l.machine.byJob[job])

	// Add the live containers that no assignment accounts for.
	for _, container := range l.machine.byJob[job] {
		if container.State == runtime.Exited {
			continue
		}
		if countedEpochs[container.Key()] != container.Labels.Epoch {
			claims = append(claims, claimOfContainer(&container.Labels))
		}
	}
	counts := taskCounts{tasks: len(claims), starting: l.countStarting(slots)}

	// Add the starts in progress. The ledger merges duplicate claims for an attempt.
	for _, operation := range l.busy {
		if operation.claim != nil && operation.claim.Job == job {
			claims = append(claims, *operation.claim)
		}
	}

	cache.remove(job)
	if len(claims) > 0 || counts.starting > 0 {
		cache.add(job, claims, counts)
	}
}

// assignmentClaims returns the resources and ports that this node's assigned tasks need. It also returns the attempt
// number (epoch) of each container that this covers, so that the caller does not count it twice.
func (l *Ledger) assignmentClaims(slots []*record.Assignment, listed []action.Container) ([]bidding.Claim, map[record.SlotKey]uint64) {
	claims := make([]bidding.Claim, 0, len(slots))
	countedEpochs := map[record.SlotKey]uint64{}
	containers := action.BySlot(listed)

	for _, assignment := range slots {
		key := assignment.Key

		// An old instance keeps its capacity until its successor is ready, even while it restarts.
		hasOldInstance := assignment.OldInstance != nil && assignment.OldInstance.Node == l.cfg.ID
		if hasOldInstance && !assignment.Good() {
			claims = append(claims, l.oldInstanceClaims(key, assignment.OldInstance)...)
		}

		if !l.isActiveHere(assignment) {
			continue
		}
		job := l.index.Job(key.Job)
		if !matchesIncarnation(job, key) {
			continue
		}

		claim := l.claimOf(job, assignment)
		if container := action.ContainerOf(assignment, containers[key]); container != nil {
			countedEpochs[key] = container.Labels.Epoch
			claim.Resources = claim.Resources.Max(container.Labels.Resources)
			claim.Ports = container.Labels.Ports
		}
		claims = append(claims, claim)
	}
	return claims, countedEpochs
}

// isActiveHere reports whether this node has accepted the attempt, and the attempt has not ended.
func (l *Ledger) isActiveHere(assignment *record.Assignment) bool {
	return assignment.Owner() == l.cfg.ID && !assignment.State.Final() && assignment.State != record.Awarded
}

// countStarting counts this node's attempts that are about to run. Tasks that wait for a restart are not included.
func (l *Ledger) countStarting(slots []*record.Assignment) int {
	count := 0
	for _, assignment := range slots {
		if assignment.State == api.Running || assignment.RestartPending() {
			continue
		}
		if l.isActiveHere(assignment) && assignment.State.Live() {
			count++
		}
	}
	return count
}

// claimOfContainer returns the resources and ports that a container occupies, according to its labels.
func claimOfContainer(labels *runtime.Labels) bidding.Claim {
	return bidding.Claim{
		Job:         labels.Job,
		Incarnation: labels.Incarnation,
		Slot:        labels.Slot,
		Epoch:       labels.Epoch,
		Resources:   labels.Resources,
		Ports:       labels.Ports,
	}
}

// oldInstanceClaims returns the resources and ports to reserve for an old container that keeps serving during an update.
// It returns nil if the container would not be restarted: the job no longer needs the task, or the old spec is unknown.
func (l *Ledger) oldInstanceClaims(key record.SlotKey, old *record.OldInstance) []bidding.Claim {
	job := l.index.Job(key.Job)
	if !matchesIncarnation(job, key) || !job.WantsSlot(key.Slot) {
		return nil
	}
	spec := job.SpecWithHash(old.Hash)
	if spec == nil {
		return nil
	}

	return []bidding.Claim{{
		Job:         key.Job,
		Incarnation: key.Incarnation,
		Slot:        key.Slot,
		Epoch:       old.Epoch,
		Resources:   spec.Resources,
		Ports:       l.machine.portsHere(spec),
	}}
}

// claimOf returns the resources and ports that an assignment needs on this node, according to its job's spec.
func (l *Ledger) claimOf(job *record.Job, assignment *record.Assignment) bidding.Claim {
	spec := job.SpecOfTask(assignment)
	return bidding.Claim{
		Job:         assignment.Key.Job,
		Incarnation: assignment.Key.Incarnation,
		Slot:        assignment.Key.Slot,
		Epoch:       assignment.Epoch(),
		Resources:   spec.Resources,
		Ports:       l.machine.portsHere(spec),
	}
}

// work marks a slot as busy: flows are working on its containers, and the reconciler leaves them alone meanwhile.
type work struct {
	count int            // how many flows are in progress
	claim *bidding.Claim // the resources of a task being started; it may come to run even if the slot is lost meanwhile
}

// isBusy reports whether a flow is working on any container of a slot.
func (l *Ledger) isBusy(key record.SlotKey) bool {
	for _, stopping := range l.machine.stopping {
		if stopping == key {
			return true
		}
	}
	return l.busy[key] != nil
}

// isContainerBusy reports whether a flow is working on that container, or on its whole slot.
func (l *Ledger) isContainerBusy(key record.SlotKey, id string) bool {
	_, isStopping := l.machine.stopping[id]
	return isStopping || l.busy[key] != nil
}

// hasOtherWork reports whether more than one operation is working on the slot.
func (l *Ledger) hasOtherWork(key record.SlotKey) bool {
	return l.busy[key] != nil && l.busy[key].count > 1
}

// busySlots returns a new set of the slots on whose containers flows are working.
func (l *Ledger) busySlots() map[record.SlotKey]bool {
	slots := l.blockedSlots()
	for _, key := range l.machine.stopping {
		slots[key] = true
	}
	return slots
}

// blockedSlots returns a new set of the slots that the reconciler has to leave alone.
func (l *Ledger) blockedSlots() map[record.SlotKey]bool {
	slots := make(map[record.SlotKey]bool, len(l.busy))
	for key := range l.busy {
		slots[key] = true
	}

	// A stop blocks its slot only from the exit to the end of the flow, which could otherwise hit the container's next run.
	for id, key := range l.machine.stopping {
		container, _ := l.machine.slotContainer(key, id)
		if container.State != runtime.Running {
			slots[key] = true
		}
	}
	return slots
}

// beginStop marks a container as being stopped until the matching endStop.
func (l *Ledger) beginStop(container action.Container) {
	l.machine.stopping[container.ID] = container.Key()
	l.machine.markStopping(container.Labels.Job)
	l.noteWorkChanged(container.Key())
}

// endStop undoes beginStop. The stop may have failed, so the job is reconciled even if no container has changed.
func (l *Ledger) endStop(container action.Container) {
	delete(l.machine.stopping, container.ID)
	l.machine.markStopping(container.Labels.Job)
	l.noteWorkChanged(container.Key())
	l.index.Touch(container.Labels.Job)
}

// beginWork marks a slot as busy until the matching endWork, so that the reconciler leaves its containers alone.
func (l *Ledger) beginWork(key record.SlotKey) {
	if l.busy[key] == nil {
		l.busy[key] = &work{}
	}
	l.busy[key].count++
}

// endWork records the end of an operation that was registered with beginWork. The task stays busy until its last
// operation ends.
func (l *Ledger) endWork(key record.SlotKey) {
	if l.busy[key] == nil {
		return
	}

	l.busy[key].count--
	if l.busy[key].count > 0 {
		return
	}

	delete(l.busy, key)
	l.noteWorkChanged(key)
}

// noteWorkChanged invalidates what depends on the slot's operations in progress.
func (l *Ledger) noteWorkChanged(key record.SlotKey) {
	l.changes.Keep(key.Job)
	l.countedAt = ledgerVersion{}
	if l.index.Slot(key) == nil {
		l.table.slotsStale = true // the slot has no record, so the next tick may forget it
	}
}

// reserveForStart reserves a starting task's resources until endWork is called. The caller must have called beginWork.
func (l *Ledger) reserveForStart(start action.Start) {
	assignment := l.index.Slot(start.Key)
	job := l.index.Job(start.Key.Job)
	if assignment == nil || job == nil {
		return
	}

	claim := l.claimOf(job, assignment)
	claim.Epoch = start.Epoch
	l.busy[start.Key].claim = &claim
	l.changes.Keep(start.Key.Job)
}

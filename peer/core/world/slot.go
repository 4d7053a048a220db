package world

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A Condition is the scheduling status of a wanted slot. It determines whether the scheduler has to place the slot.
type Condition int

// The conditions.
const (
	Unserved  Condition = iota // nobody has the slot, so it has to be placed
	Undecided                  // the slot has to wait: its owner may come back, or is stopping the task
	Served                     // a live node has the slot
	Done                       // the slot's batch task is complete, forever
	Spent                      // the slot must not run again: its only attempt is over or lost, or its program has ended by itself
)

// When a partition heals, records of owners on the other side arrive before the owners are seen
// to be alive. A record that changes more than healGap after its owner was last seen is a sign
// of life, and the owner gets healWait to follow.
const (
	healGap  = 5 * time.Second
	healWait = 10 * time.Second
)

// Condition returns the scheduling status of a slot, which follows from its latest attempt and the state of its owner.
func (w *World) Condition(job *record.Job, key record.SlotKey) Condition {
	attempt := w.AssignmentOf(key)
	if attempt == nil {
		return Unserved
	}
	if job.Lifecycle().AtMostOnce {
		return w.conditionAtMostOnce(job, attempt)
	}

	// A finished task stays finished, even if its node dies.
	if attempt.State == api.Complete {
		return Done
	}
	if attempt.WillNotRestart(job) {
		return Spent
	}

	// With on_partition "freeze", sync with the owner first. It may know of a later attempt on an unreachable node.
	if job.Spec.Frozen() && w.Node(attempt.Owner()).Unsynced {
		return Undecided
	}

	if attempt.State.Live() || mustExitFirst(job, attempt) {
		return conditionOfActive(w, job, key, attempt)
	}
	return Unserved
}

// conditionOfActive returns the scheduling status of a slot whose task is recorded as live or stopping.
func conditionOfActive(w *World, job *record.Job, key record.SlotKey, attempt *record.Assignment) Condition {
	owner := w.Node(attempt.Owner())
	switch owner.PresenceAt(w.Now, job.FailoverAfter()) {
	case Gone:
		return conditionWithOwnerGone(w, job, key, owner)
	case Unknown:
		if w.mayStopWaiting(job, attempt) {
			return Unserved
		}
		return Undecided // the owner may come back
	}

	if attempt.State == api.Stopping {
		return Undecided // no second instance may start before the owner reports the first one gone
	}

	// A task is stuck if it is not running after twice the start timeout plus the restart delay.
	// Stuck exempts frozen slots, because their task may be running without other nodes knowing.
	unchangedFor := w.Now.Sub(w.Changed(key))
	if attempt.Stuck(job.Spec, unchangedFor) {
		return Unserved
	}
	return Served
}

// conditionWithOwnerGone returns the scheduling status of a slot whose owner counts as dead or has left the cluster.
func conditionWithOwnerGone(w *World, job *record.Job, key record.SlotKey, owner *Node) Condition {
	if owner.Left {
		return Unserved
	}

	// The owner may only be cut off. With on_partition "freeze", the slot waits until the owner leaves or is removed.
	if job.Spec.Frozen() && owner.IsMember() {
		return Undecided
	}

	// When a partition heals, the owner's records can arrive before gossip reports it alive.
	// Treat a fresh record as a sign of life.
	changedAt := w.Changed(key)
	changedWhileAbsent := changedAt.Sub(owner.AbsentSince) > healGap
	if changedWhileAbsent && w.Now.Sub(changedAt) < healWait {
		return Undecided
	}
	return Unserved
}

// mustExitFirst reports whether the assignment's task is stopping and must exit before its slot is placed again. That
// includes a preempted task, which would otherwise keep running until its replacement is healthy.
func mustExitFirst(job *record.Job, attempt *record.Assignment) bool {
	if attempt.State != api.Stopping {
		return false
	}
	return job.Spec.StopFirst() || attempt.Preempted()
}

// conditionAtMostOnce implements [World.Condition] for a job that runs at most once. Such a slot can be placed again
// only if its node declined it. In every other case, the task may already have run.
func (w *World) conditionAtMostOnce(job *record.Job, attempt *record.Assignment) Condition {
	if attempt.Declined {
		return Unserved
	}
	if attempt.State == api.Complete {
		return Done
	}
	if attempt.State.Final() {
		return Spent
	}

	owner := w.Node(attempt.Owner())
	switch owner.PresenceAt(w.Now, job.FailoverAfter()) {
	case Gone:
		return Spent
	case Unknown:
		return Undecided
	}

	if attempt.State == record.Awarded || attempt.State == api.Stopping {
		return Undecided
	}
	return Served
}

// mayStopWaiting reports whether a slot can stop waiting for its unreachable owner, because its data has failed over.
func (w *World) mayStopWaiting(job *record.Job, attempt *record.Assignment) bool {
	if job.Spec.Frozen() {
		return false // the task may still be running on the owner
	}

	primary := w.PromotedVolume(job, attempt.Key)
	failedOverFromOwner := primary != nil && primary.Failover.Node == attempt.Owner()
	if !failedOverFromOwner {
		return false
	}
	if w.Bug == planted.SkipsOldLease {
		return true // simulator fault: give the owner no time to stop its tasks
	}

	// With more than two members the slot keeps waiting, because a partitioned owner needs that time to stop its tasks.
	_, members := w.MembersAlive()
	return members <= 2
}

// WhyUnserved explains why a slot has no running task. The assignment is nil if the slot was never placed.
func (w *World) WhyUnserved(job *record.Job, attempt *record.Assignment) *reason.Reason {
	switch {
	case attempt == nil:
		return reason.New(reason.FirstPlacement)
	case attempt.Declined:
		return reason.New(reason.AwardDeclined, attempt.Reason)
	case attempt.State == api.Failed:
		return reason.New(reason.AttemptFailed, attempt.RunEpoch(), attempt.Reason)
	case attempt.Preempted():
		return reason.FromText(attempt.Reason)
	case !attempt.State.Live():
		return reason.New(reason.TaskWas, attempt.State)
	}

	// The assignment is still live, so the problem is with its node.
	return describeOwnerProblem(w, job, w.Node(attempt.Owner()))
}

// describeOwnerProblem explains that the owner of an unserved slot has left, is late, or has failed.
func describeOwnerProblem(w *World, job *record.Job, owner *Node) *reason.Reason {
	name := owner.NameOr("node " + owner.ID.Short())
	if owner.Left {
		return reason.New(reason.OwnerLeft, name)
	}
	if owner.PresenceAt(w.Now, job.FailoverAfter()) != Gone {
		return reason.New(reason.OwnerLate, name)
	}
	if owner.Reason == "" {
		return reason.New(reason.OwnerFailed, name)
	}

	since := owner.AbsentSince.UTC().Format("15:04:05.000Z")
	return reason.New(reason.OwnerFailedAs, name, owner.Reason, since)
}

// DriverGrace is how long tasks stay on a node whose driver stopped working.
const DriverGrace = time.Minute

// WhyMove returns a reason if an up-to-date task should move to another node, or nil if it may stay.
// A task on the only node with its data always stays.
func (w *World) WhyMove(job *record.Job, attempt *record.Assignment) *reason.Reason {
	version := job.ForSlot(attempt.Key.Slot)

	// Placement rules do not apply to a task that is tied to certain nodes.
	if holders := w.Holders(version, attempt.Key); holders != nil {
		return whyMoveToHolder(w, version, attempt, holders)
	}

	if why := whyOwnerUnusable(w, version, attempt); why != nil {
		return why
	}
	return w.WhyMisplaced(version, attempt)
}

// whyMoveToHolder returns a reason if a task that is tied to the holders should move to one of them, or nil.
func whyMoveToHolder(w *World, job *record.Job, attempt *record.Assignment, holders *Holders) *reason.Reason {
	// A task on any other node moves as soon as a holder is up.
	if !slices.Contains(holders.Nodes, attempt.Owner()) {
		if w.AnyUp(holders) {
			return holders.Why
		}
		return nil
	}

	if slices.Contains(w.EligibleHolders(holders), attempt.Owner()) {
		return nil // no better holder is available
	}
	return whyOwnerUnusable(w, job, attempt)
}

// whyOwnerUnusable returns a reason if the task's node is draining or leaving, or has lost the job's driver.
func whyOwnerUnusable(w *World, job *record.Job, attempt *record.Assignment) *reason.Reason {
	owner := w.Node(attempt.Owner())
	if owner.IsEvacuating() {
		return reason.New(reason.NodeMoving, owner.NameOr("node"), owner.State)
	}
	return w.WhyDriverLost(job, attempt)
}

// WhyDriverLost returns a reason if the job's driver has been broken on the assignment's node for at least
// [DriverGrace], or nil. A task that is running there has to move, and a task that is starting there will never run.
func (w *World) WhyDriverLost(job *record.Job, attempt *record.Assignment) *reason.Reason {
	since, lost := w.Node(attempt.Owner()).LostDrivers[job.Spec.Driver]
	if !lost || w.Now.Sub(since) < DriverGrace {
		return nil
	}
	return reason.New(reason.DriverLost, job.Spec.Driver)
}

// EarlierOf returns the instance that will keep serving a slot while a replacement starts, or nil if there is none. It
// takes the slot's current assignment, which may be nil. The caller stores the result in the replacement's assignment.
func (w *World) EarlierOf(attempt *record.Assignment) *record.OldInstance {
	if attempt == nil || attempt.Unreadable {
		return nil
	}

	// Until the current attempt has taken over, its predecessor keeps serving.
	stillReplacing := attempt.ReplacedHash != "" && attempt.OldInstance != nil
	if attempt.State != api.Running || stillReplacing {
		return attempt.OldInstance
	}

	if !w.Node(attempt.Owner()).Up() {
		return nil
	}
	return &record.OldInstance{
		Epoch:       attempt.RunEpoch(),
		Node:        attempt.Owner(),
		Hash:        attempt.Hash,
		ContainerID: attempt.ContainerID,
		StartedAt:   attempt.StartedAt,
		Listens:     attempt.OpenPorts,
		HealthyAt:   attempt.HealthyAt,
	}
}

// Earlier returns the previous instance that still serves the slot until its replacement is healthy. It returns nil if
// there is no such instance, if the instance is not running or its node is dead, or if the slot is no longer wanted.
func (w *World) Earlier(job *record.Job, key record.SlotKey) *record.OldInstance {
	attempt := w.AssignmentOf(key)
	if attempt == nil {
		return nil
	}

	earlier := attempt.OldInstance
	if earlier == nil || earlier.StartedAt.IsZero() {
		return nil
	}
	if !w.Wants(job, key.Slot) {
		return nil
	}
	if w.Node(earlier.Node).PresenceAt(w.Now, job.FailoverAfter()) == Gone {
		return nil
	}
	return earlier
}

// MayReclaim reports whether this node may take back a slot that was given to another node during a partition.
// It takes this node's own, superseded assignment.
func (w *World) MayReclaim(job *record.Job, superseded *record.Assignment) bool {
	key := superseded.Key
	if !w.Index.CanRead(key.Job) {
		return false
	}

	// Do not undo a move by a user or a failover. The records of such a move may arrive after the slot's record, so
	// judge by the kind of slot.
	if movesOnlyExplicitly(w, job, key) {
		return false
	}

	// Reclaim the slot only if the scheduler would then leave it here.
	reclaimed := *w
	reclaimed.Surpluses = nil // this cache depends on Slots
	reclaimed.AssignmentOf = func(slot record.SlotKey) *record.Assignment {
		if slot == key {
			return superseded
		}
		return w.AssignmentOf(slot)
	}
	return reclaimed.WhyMove(job, superseded) == nil && reclaimed.WhyNoNetwork(job, superseded) == nil
}

// movesOnlyExplicitly reports whether only a user or a failover can move the slot off an unreachable node.
// That is true of a slot that runs at most once, is frozen, or has local data.
func movesOnlyExplicitly(w *World, job *record.Job, key record.SlotKey) bool {
	if job.Lifecycle().AtMostOnce || job.Spec.Frozen() {
		return true
	}
	return !w.sharesAllData(job, key) || w.BoundNodes(job, key) != nil
}

// sharesAllData reports whether all of the slot's data is known to be on network storage. It returns true for a slot
// without data.
func (w *World) sharesAllData(job *record.Job, key record.SlotKey) bool {
	pin := w.Pins(key.Pin())
	for _, directory := range job.Spec.Data() {
		if pin == nil || !slices.Contains(pin.Shared, directory) {
			return false
		}
	}

	for _, name := range job.Spec.BindingVolumes(key.Slot) {
		if !isOnNetworkStorage(w.Volumes(name)) {
			return false
		}
	}
	return true
}

// isOnNetworkStorage reports whether a volume has records, and all of them mark it as shared between nodes.
func isOnNetworkStorage(records []*record.Volume) bool {
	for _, volume := range records {
		if !volume.Shared {
			return false
		}
	}
	return len(records) > 0
}

// AwaitsDisk reports whether the node owns the slot and is waiting for the file system with the slot's data to be
// mounted.
func (w *World) AwaitsDisk(key record.SlotKey, node api.NodeID) bool {
	attempt := w.AssignmentOf(key)
	return attempt != nil && attempt.AwaitsDisk() && attempt.Owner() == node
}

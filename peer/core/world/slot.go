package world

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A Condition is the scheduling status of a wanted slot. It determines whether the scheduler has to place the slot.
type Condition int

// The conditions.
const (
	Unserved   Condition = iota // nobody has the slot, so it has to be placed
	Undecided                   // the slot has to wait: its owner may come back, or is stopping the task
	Served                      // a live node has the slot
	Done                        // the slot's batch task is complete, forever
	WillNotRun                  // the slot must not run again: its only attempt is over or lost, or its program has ended by itself
)

// When a partition heals, records of owners on the other side arrive before the owners are seen
// to be alive. A record that changes more than healGap after its owner was last seen is a sign
// of life, and gossip then gets healWait to confirm it. Some records need no such gap: see isSignOfLife.
// A node that returns also gets healWait to report on the tasks that it was starting.
const (
	healGap  = 5 * time.Second
	healWait = 10 * time.Second
)

// Condition tells the scheduler whether a task needs a node (Unserved), has one (Served), must wait (Undecided), or
// will not run again.
func (w *World) Condition(job *record.Job, key record.SlotKey) Condition {
	task := w.AssignmentOf(key)
	if task == nil {
		return Unserved
	}
	if job.Lifecycle().AtMostOnce {
		return w.conditionAtMostOnce(job, task)
	}

	// A finished task stays finished, even if its node dies.
	if task.State == api.Complete {
		return Done
	}
	if task.WillNotRestart(job) {
		return WillNotRun
	}

	// For a frozen task, sync with the owner first. It may know of a newer task on an unreachable node.
	if w.Node(task.Owner()).Unsynced && w.IsFrozen(job, key.Slot) {
		return Undecided
	}

	if !task.State.Live() && !mustExitFirst(w, job, task) && !w.awaitsStopForFault(job, task) {
		return Unserved
	}

	// Where another task would be taken over, the only try of a scheduled run fails.
	condition := conditionOfActive(w, job, key, task)
	if task.IsOnlyTry(job) && (condition == Unserved || condition == Served && w.WhyDriverLost(job, task) != nil) {
		return WillNotRun
	}
	return condition
}

// conditionOfActive implements [World.Condition] for a task that is recorded as starting, running or stopping. The
// record may be out of date, so the result depends on the state of the task's node.
func conditionOfActive(w *World, job *record.Job, key record.SlotKey, task *record.Assignment) Condition {
	owner := w.Node(task.Owner())
	switch w.OwnerPresence(job, task) {
	case Gone:
		return conditionWithOwnerGone(w, job, task, owner)
	case Unknown:
		if w.mayStopWaiting(job, task) {
			return Unserved
		}
		return Undecided // the owner may come back
	}

	if task.State == api.Stopping {
		return Undecided // no second instance may start before the owner reports the first one gone
	}

	// An owner that has just returned could not report on its task while it was down. The task may already be running.
	justReturned := w.Now.Sub(owner.AliveChangedAt) < healWait
	if justReturned {
		return Served
	}

	// A task is stuck if it is not running after twice the start timeout plus the restart delay.
	// A frozen task is exempt, because it may be running without other nodes knowing.
	unchangedFor := w.Now.Sub(w.SlotChangedAt(key))
	if task.Stuck(job.Spec, unchangedFor) && !w.IsFrozen(job, key.Slot) {
		return Unserved
	}
	return Served
}

// conditionWithOwnerGone decides what happens to a task whose node (its owner) is dead or has left the cluster. It
// returns Unserved if the task needs a new node, or Undecided if it must wait.
func conditionWithOwnerGone(w *World, job *record.Job, task *record.Assignment, owner *Node) Condition {
	if owner.Left {
		return Unserved
	}

	// The owner may only be cut off. A frozen task waits until the owner leaves or is removed.
	if w.IsFrozen(job, task.Key.Slot) && owner.IsMember() {
		return Undecided
	}

	// When a partition heals, the owner's records can arrive before gossip reports it alive.
	if isSignOfLife(w, task, owner) {
		return Undecided
	}

	// This node may be the one that is cut off.
	if w.WhyNoTakeover(job, task.Key) != nil {
		return Undecided
	}
	return Unserved
}

// isSignOfLife reports whether the task's record shows that its owner, which gossip reports dead, was running recently.
func isSignOfLife(w *World, task *record.Assignment, owner *Node) bool {
	changedAt := w.SlotChangedAt(task.Key)
	if w.Now.Sub(changedAt) >= healWait {
		return false
	}

	// A reclaim answers a replacement, so the owner has outlived its supposed death. Replacing the task again would use up
	// the owner's few reclaims, and the task would lose the data in its container and its anonymous volumes.
	if task.AuctionKind == reason.KindReclaimed {
		return changedAt.After(owner.AbsentSince)
	}

	// A node that was cut off returns with duplicates of the other nodes' tasks. The originals are about to take their slots back,
	// and their nodes would count another replacement as an outage of their own.
	if replacesLiveNode(w, task) {
		return changedAt.After(owner.AbsentSince)
	}

	// Any other record may have been on its way when the owner died.
	return changedAt.Sub(owner.AbsentSince) > healGap
}

// replacesLiveNode reports whether the task was placed because its previous node seemed silent or dead, while that node responds here.
func replacesLiveNode(w *World, task *record.Assignment) bool {
	// The record of a running spare does not name its previous node, so all nodes have to respond.
	if task.AuctionKind == reason.KindSpare {
		return w.MembersSilent() == 0
	}

	name, failed := task.AuctionKind.FailedOwner()
	if !failed {
		return false
	}
	for id, node := range w.Nodes {
		if node.Up() && !node.IsSilent() && w.NameOf(id) == name {
			return true
		}
	}
	return false
}

// IsReclaimAheadOfGossip reports whether a node that gossip reports dead has just taken the task back. Such a node probably has a
// connection, since its record has arrived.
func (w *World) IsReclaimAheadOfGossip(task *record.Assignment) bool {
	if task.AuctionKind != reason.KindReclaimed {
		return false
	}

	owner := w.Node(task.Owner())
	return !owner.Alive && !owner.Left && isSignOfLife(w, task, owner)
}

// mustExitFirst reports whether the task is stopping and must exit before its slot is placed again. That
// includes a preempted task, which would otherwise keep running until its replacement is healthy.
func mustExitFirst(w *World, job *record.Job, task *record.Assignment) bool {
	if task.State != api.Stopping {
		return false
	}
	if job.Spec.StopFirst() || task.Preempted() || task.AwaitsRerun() {
		return true
	}

	// A task that may rely on being the only instance waits if it was stopped or scaled away, and is now wanted again. An unreachable
	// node finishes the stop by itself, so its failover delay does not apply.
	if task.ReasonKind == reason.KindNotWanted {
		mayRelyOnBeingAlone := job.Spec.Frozen() || isSingleWorker(&job.Spec)
		return mayRelyOnBeingAlone && w.Node(task.Owner()).Up()
	}
	return w.StopsWorkerFirst(job, task)
}

// conditionAtMostOnce implements [World.Condition] for a task that must never start twice. The task gets another node
// only if its node declined it. In every other case, it may already have run.
func (w *World) conditionAtMostOnce(job *record.Job, task *record.Assignment) Condition {
	if task.Declined {
		return Unserved
	}
	if task.State == api.Complete {
		return Done
	}
	if task.State.Final() {
		return WillNotRun
	}

	owner := w.Node(task.Owner())
	switch owner.PresenceAt(w.Now, job.FailoverAfter()) {
	case Gone:
		return WillNotRun
	case Unknown:
		return Undecided
	}

	if task.State == record.Awarded || task.State == api.Stopping {
		return Undecided
	}
	return Served
}

// mayStopWaiting reports whether a task on an unreachable node may be replaced before the usual timeout, because its
// volume has already failed over to another node.
func (w *World) mayStopWaiting(job *record.Job, task *record.Assignment) bool {
	if w.IsFrozen(job, task.Key.Slot) {
		return false // the task may still be running on the owner
	}

	primary := w.PromotedVolume(job, task.Key)
	failedOverFromOwner := primary != nil && primary.Failover.Node == task.Owner()
	if !failedOverFromOwner {
		return false
	}

	// With more than two members the slot keeps waiting, because a partitioned owner needs that time to stop its tasks.
	_, members := w.MembersAlive()
	return members <= 2
}

// WhyUnserved explains why a slot has no running task. The task is nil if the slot was never placed.
func (w *World) WhyUnserved(job *record.Job, task *record.Assignment) *reason.Reason {
	switch {
	case task == nil:
		return reason.New(reason.FirstPlacement)
	case task.AwaitsRerun():
		return reason.New(reason.Rerun)
	case task.Declined:
		return reason.New(reason.AwardDeclined, task.Reason)
	case task.RanOutOfAttempts():
		return reason.New(reason.NewAttempts)
	case task.State == api.Failed:
		return reason.New(reason.AttemptFailed, task.RunEpoch(), task.Reason)
	case task.Preempted():
		return reason.FromText(task.Reason)
	case task.State == api.Stopped && w.Node(task.Owner()).IsEvacuating():
		return whyOwnerUnusable(w, job, task)
	case !task.State.Live():
		return reason.New(reason.TaskWas, task.State)
	}

	// The assignment is still live, so the problem is with its node.
	return describeOwnerProblem(w, job, task)
}

// describeOwnerProblem tells users why a task needs a new node: its current node (the owner) has left, is late, or has
// failed.
func describeOwnerProblem(w *World, job *record.Job, task *record.Assignment) *reason.Reason {
	owner := w.Node(task.Owner())
	name := owner.NameOr("node " + owner.ID.Short())
	if owner.Left {
		return reason.New(reason.OwnerLeft, name)
	}
	if w.OwnerPresence(job, task) != Gone {
		return reason.New(reason.OwnerLate, name)
	}
	if owner.DownReason == "" {
		return reason.New(reason.OwnerFailed, name)
	}

	since := owner.AbsentSince.UTC().Format("15:04:05.000Z")
	return reason.New(reason.OwnerFailedAs, name, owner.DownReason, since)
}

// DriverGrace is how long tasks stay on a node whose driver stopped working.
const DriverGrace = time.Minute

// WhyMove returns a reason if an up-to-date task should move to another node, or nil if it may stay. A task on the only
// node with its data always stays.
func (w *World) WhyMove(job *record.Job, task *record.Assignment) *reason.Reason {
	version := job.VersionForSlot(task.Key.Slot)

	// Placement rules do not apply to a task that is tied to certain nodes.
	if holders := w.Holders(version, task.Key); holders != nil {
		return whyMoveToHolder(w, version, task, holders)
	}

	if why := whyOwnerUnusable(w, version, task); why != nil {
		return why
	}
	return w.WhyMisplaced(version, task)
}

// whyMoveToHolder is for a task that must run on certain nodes (holders), such as those with its data. It returns a
// reason if the task should move to one of them now, or nil.
func whyMoveToHolder(w *World, job *record.Job, task *record.Assignment, holders *Holders) *reason.Reason {
	// A task on any other node moves as soon as a holder is up.
	if !slices.Contains(holders.Nodes, task.Owner()) {
		if w.AnyUp(holders) {
			return holders.Why
		}
		return nil
	}

	if slices.Contains(w.EligibleHolders(holders), task.Owner()) {
		return nil // no better holder is available
	}
	return whyOwnerUnusable(w, job, task)
}

// whyOwnerUnusable returns a reason if the task's node is draining or leaving, or has lost the job's driver.
func whyOwnerUnusable(w *World, job *record.Job, task *record.Assignment) *reason.Reason {
	owner := w.Node(task.Owner())
	if owner.IsEvacuating() {
		return reason.New(reason.NodeMoving, owner.NameOr("node"), owner.State)
	}
	if w.stopsBeforeLeaving(job, task) {
		return nil // the owner begins this move, see MustStopForFault
	}
	return w.WhyDriverLost(job, task)
}

// WhyDriverLost returns a reason if the job's driver has been broken on the task's node for at least
// [DriverGrace], or nil. A task that is running there has to move, and a task that is starting there will never run.
func (w *World) WhyDriverLost(job *record.Job, task *record.Assignment) *reason.Reason {
	// After a failed self-test, a task that has not started waits only for anonymous volumes.
	owner := w.Node(task.Owner())
	if owner.HasFaultFor(job) && task.StartedAt.IsZero() && task.AnonymousVolumes == "" {
		return reason.New(reason.DriverLost, job.Spec.Driver)
	}

	since, lost := owner.LostDrivers[job.Spec.Driver]
	if !lost || w.Now.Sub(since) < DriverGrace {
		return nil
	}
	return reason.New(reason.DriverLost, job.Spec.Driver)
}

// IsInHandover reports whether the slot's task is recorded as running, but its node is stopping it or has stopped it to finish a move.
func (w *World) IsInHandover(key record.SlotKey) bool {
	task := w.AssignmentOf(key)
	if task == nil || task.State != api.Running || task.HandoverBoot == "" {
		return false
	}
	return task.HandoverBoot == w.Node(task.Owner()).Boot
}

// OldInstanceToKeep is called when a task is about to be replaced. It describes the container that keeps serving until the
// replacement is ready, or returns nil if there is none. The task may be nil.
func (w *World) OldInstanceToKeep(task *record.Assignment) *record.OldInstance {
	if task == nil || task.Unreadable {
		return nil
	}

	// Until this task has taken over, its predecessor keeps serving.
	stillReplacing := task.ReplacedHash != "" && task.OldInstance != nil
	if task.State != api.Running || stillReplacing {
		return task.OldInstance
	}

	if !w.Node(task.Owner()).Up() {
		return nil
	}
	return &record.OldInstance{
		Epoch:       task.RunEpoch(),
		Node:        task.Owner(),
		Hash:        task.Hash,
		ContainerID: task.ContainerID,
		StartedAt:   task.StartedAt,
		OpenPorts:   task.OpenPorts,
		HealthyAt:   task.HealthyAt,
	}
}

// RunningOldInstance returns the old container that keeps serving a slot until its replacement is healthy. It returns nil if no
// such container is running, or if the job no longer needs the task.
func (w *World) RunningOldInstance(job *record.Job, key record.SlotKey) *record.OldInstance {
	task := w.AssignmentOf(key)
	if task == nil {
		return nil
	}

	oldInstance := task.OldInstance
	if oldInstance == nil || oldInstance.StartedAt.IsZero() {
		return nil
	}
	if !w.WantsSlot(job, key.Slot) {
		return nil
	}

	node := w.Node(oldInstance.Node)
	if node.PresenceAt(w.Now, job.FailoverAfter()) == Gone {
		return nil
	}
	if node.IsEvacuating() && w.DrainTimedOut(node) {
		return nil // the node has stopped the instance, but cannot write the slot's record
	}
	return oldInstance
}

// MayReclaim reports whether this node may take back a task that was reassigned during a network partition. superseded
// is the task's record from when it was still assigned to this node.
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

	// Simulate the result in a copy of the world. Reclaim the task only if the scheduler would then leave it here.
	reclaimed := *w
	reclaimed.OverNodeLimit, reclaimed.provenVersions, reclaimed.firstUnplaced = nil, nil, nil // these caches depend on AssignmentOf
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
	if job.Lifecycle().AtMostOnce || w.IsFrozen(job, key.Slot) {
		return true
	}
	return !w.hasOnlyNetworkStorage(job, key) || w.BoundNodes(job, key) != nil
}

// hasOnlyNetworkStorage reports whether all directories and volumes of a task are known to be on network storage. It
// returns true for a task without data.
func (w *World) hasOnlyNetworkStorage(job *record.Job, key record.SlotKey) bool {
	pin := w.PinRecord(key.PinKey())
	for _, directory := range job.Spec.Data() {
		if pin == nil || !slices.Contains(pin.SharedPaths, directory) {
			return false
		}
	}

	for _, name := range job.Spec.BindingVolumes(key.Slot) {
		if !record.AreOnNetwork(w.Volumes(name)) {
			return false
		}
	}
	return true
}

// IsFrozen reports whether a slot's task is not replaced while its node is unreachable; see [record.IsFrozen].
func (w *World) IsFrozen(job *record.Job, slot int) bool {
	return record.IsFrozen(&job.Spec, slot, w.Volumes, w.pinOf(job.Slot(slot)))
}

// IsOnNetwork reports whether a mount of the slot's task is known to be on network storage.
func (w *World) IsOnNetwork(spec *api.Job, key record.SlotKey, mount api.Volume) bool {
	return record.IsOnNetwork(spec, mount, w.Volumes, w.pinOf(key))
}

func (w *World) pinOf(key record.SlotKey) *record.Pin {
	if w.PinRecord == nil {
		return nil
	}
	return w.PinRecord(key.PinKey())
}

// AwaitsDisk reports whether the node owns the slot and is waiting for the file system with the slot's data to be
// mounted.
func (w *World) AwaitsDisk(key record.SlotKey, node api.NodeID) bool {
	task := w.AssignmentOf(key)
	return task != nil && task.AwaitsDisk() && task.Owner() == node
}

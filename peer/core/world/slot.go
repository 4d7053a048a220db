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

// Condition returns the scheduling status of a slot. The slot is
//
//   - Done when its batch task is complete, even if its node dies;
//   - Spent when its task has ended, or is lost, and must not start again;
//   - Served when its owner is alive and has it in a live state;
//   - Undecided while its owner is unreachable but may come back, or is stopping a task that must never have two instances. With
//     on_partition "freeze" it is also Undecided while this node has not compared tables with the owner, which may know of
//     a later attempt on a node that is unreachable;
//   - Unserved otherwise.
//
// A slot also counts as Unserved if its task is not running after twice the start timeout plus the restart delay, regardless of its
// recorded state. Frozen slots are exempt, because their task may be running without other nodes knowing.
func (w *World) Condition(j *record.Job, k record.SlotKey) Condition {
	a := w.Slots(k)
	switch {
	case a == nil:
		return Unserved
	case j.Lifecycle().AtMostOnce:
		return w.conditionAtMostOnce(j, a)
	case a.State == api.Complete:
		return Done
	case a.IsOver(j):
		return Spent
	case j.Spec.Frozen() && w.Node(a.Owner()).Unsynced:
		return Undecided
	case !a.State.Live() && !mustExitFirst(j, a):
		return Unserved
	}

	owner := w.Node(a.Owner())
	switch owner.PresenceAt(w.Now, time.Duration(j.Spec.FailoverAfter)) {
	case Gone:
		if j.Spec.Frozen() && owner.IsMember() {
			return Undecided // it may only be cut off: the slot is free once its owner leaves or is removed
		}

		// When a partition heals, the owner's records can arrive before gossip reports it alive. Treat a fresh record as a sign of life.
		changed := w.Changed(k)
		partitionMayBeHealing := !owner.Left && changed.Sub(owner.AbsentSince) > healGap && w.Now.Sub(changed) < healWait
		if partitionMayBeHealing {
			return Undecided
		}
		return Unserved
	case Unknown:
		if w.abandoned(j, a) {
			return Unserved
		}
		return Undecided
	}

	if a.State == api.Stopping {
		return Undecided // no second instance may start before the owner reports the first one gone
	}
	if a.Stuck(j.Spec, w.Now.Sub(w.Changed(k))) {
		return Unserved
	}
	return Served
}

// mustExitFirst reports whether the assignment's task is stopping and must exit before its slot is placed again. That includes a preempted
// task, which would otherwise keep running until its replacement is healthy.
func mustExitFirst(j *record.Job, a *record.Assignment) bool {
	return a.State == api.Stopping && (j.Spec.StopFirst() || a.Preempted())
}

// conditionAtMostOnce implements [World.Condition] for a job that runs at most once. Such a slot can be placed again only if its node
// declined it. In every other case, the task may already have run.
func (w *World) conditionAtMostOnce(j *record.Job, a *record.Assignment) Condition {
	switch {
	case a.Declined:
		return Unserved
	case a.State == api.Complete:
		return Done
	case a.State.Final():
		return Spent
	}
	switch w.Node(a.Owner()).PresenceAt(w.Now, time.Duration(j.Spec.FailoverAfter)) {
	case Gone:
		return Spent
	case Unknown:
		return Undecided
	}
	if a.State == record.Awarded || a.State == api.Stopping {
		return Undecided
	}
	return Served
}

// abandoned reports whether a slot can stop waiting for its unreachable owner. That requires that its volumes were promoted on another
// node, and that the cluster has at most two members. In a larger cluster the slot keeps waiting, because a partitioned owner needs that
// time to stop its tasks.
func (w *World) abandoned(j *record.Job, a *record.Assignment) bool {
	primary, members := w.PromotedVolume(j, a.Key), 0
	if primary == nil || primary.Failover.Node != a.Owner() || j.Spec.Frozen() {
		return false
	}

	for _, n := range w.Nodes {
		if n.IsMember() {
			members++
		}
	}
	return members <= 2 || w.Bug == planted.SkipsOldLease // only the simulator plants bugs
}

// WhyUnserved explains why a slot has no running task. The assignment is nil if the slot was never placed.
func (w *World) WhyUnserved(j *record.Job, a *record.Assignment) *reason.Reason {
	switch {
	case a == nil:
		return reason.New(reason.FirstPlacement)
	case a.Declined:
		return reason.New(reason.AwardDeclined, a.Reason)
	case a.State == api.Failed:
		return reason.New(reason.AttemptFailed, a.RunEpoch(), a.Reason)
	case a.Preempted():
		return reason.FromText(a.Reason)
	case !a.State.Live():
		return reason.New(reason.TaskWas, a.State)
	}

	// The assignment is still live, so the problem is with its node.
	n := w.Node(a.Owner())
	nodeName := n.NameOr("node " + n.ID.Short())
	switch {
	case n.Left:
		return reason.New(reason.OwnerLeft, nodeName)
	case n.PresenceAt(w.Now, time.Duration(j.Spec.FailoverAfter)) != Gone:
		return reason.New(reason.OwnerLate, nodeName)
	case n.Reason == "":
		return reason.New(reason.OwnerFailed, nodeName)
	}
	return reason.New(reason.OwnerFailedAs, nodeName, n.Reason, n.AbsentSince.UTC().Format("15:04:05.000Z"))
}

// DriverGrace is how long tasks stay on a node whose driver stopped working.
const DriverGrace = time.Minute

// WhyMove returns a reason if an up-to-date task should move to another node, or nil if it may stay. A task moves if its data is elsewhere,
// or if its node is draining, has lost the driver, or violates the job's placement rules. A task on the only node with its data always
// stays.
func (w *World) WhyMove(j *record.Job, a *record.Assignment) *reason.Reason {
	j = j.ForSlot(a.Key.Slot)
	holders := w.Holders(j, a.Key)
	if holders != nil {
		onHolder := slices.Contains(holders.Nodes, a.Owner())
		switch {
		case !onHolder && w.AnyUp(holders):
			return holders.Why
		case !onHolder, slices.Contains(w.EligibleHolders(holders), a.Owner()): // no better node is available
			return nil
		}
	}

	if n := w.Node(a.Owner()); n.IsEvacuating() {
		return reason.New(reason.NodeMoving, n.NameOr("node"), n.State)
	}

	// Placement rules do not apply to a task that is tied to its node.
	if why := w.WhyDriverLost(j, a); why != nil || holders != nil {
		return why
	}
	return w.WhyMisplaced(j, a)
}

// WhyDriverLost returns a reason if the job's driver has been broken on the assignment's node for at least [DriverGrace], or nil. A task
// that is running there has to move, and a task that is starting there will never run.
func (w *World) WhyDriverLost(j *record.Job, a *record.Assignment) *reason.Reason {
	since, lost := w.Node(a.Owner()).LostDrivers[j.Spec.Driver]
	if !lost || w.Now.Sub(since) < DriverGrace {
		return nil
	}
	return reason.New(reason.DriverLost, j.Spec.Driver)
}

// EarlierOf returns the instance that will keep serving a slot while a replacement starts, or nil if there is none. It takes the slot's
// current assignment, which may be nil. The caller stores the result in the replacement's assignment.
func (w *World) EarlierOf(a *record.Assignment) *record.Earlier {
	switch {
	case a == nil || a.Unreadable:
		return nil
	case a.State != api.Running, a.Replaces != "" && a.Earlier != nil: // the current attempt has not taken over from its predecessor
		return a.Earlier
	case !w.Node(a.Owner()).Up():
		return nil
	}
	return &record.Earlier{
		Epoch: a.RunEpoch(), Node: a.Owner(), Hash: a.Hash, ContainerID: a.ContainerID,
		StartedAt: a.StartedAt, Listens: a.Listens, HealthyAt: a.HealthyAt,
	}
}

// Earlier returns the previous instance that still serves the slot until its replacement is healthy. It returns nil if there is no such
// instance, if the instance is not running or its node is dead, or if the slot is no longer wanted.
func (w *World) Earlier(j *record.Job, k record.SlotKey) *record.Earlier {
	a := w.Slots(k)
	if a == nil || a.Earlier == nil || a.Earlier.StartedAt.IsZero() || !w.Wants(j, k.Slot) {
		return nil
	}
	if w.Node(a.Earlier.Node).PresenceAt(w.Now, j.FailoverAfter()) == Gone {
		return nil
	}
	return a.Earlier
}

// MayReclaim reports whether this node may take back a slot that was given to another node during a partition. The assignment is this
// node's own, which was superseded. The slot may be reclaimed if the scheduler would have no reason to move that assignment.
//
// A slot that is frozen, runs at most once or has local data is never reclaimed. Such a slot is not replaced just because its node is
// unreachable, so a user or a failover must have moved it. The records of that move are not checked, because they may arrive after the
// slot's record.
func (w *World) MayReclaim(j *record.Job, mine *record.Assignment) bool {
	k := mine.Key
	if j.Lifecycle().AtMostOnce || j.Spec.Frozen() || !w.Index.CanRead(k.Job) {
		return false
	}
	if !w.sharesAllData(j, k) || w.BoundNodes(j, k) != nil {
		return false
	}

	// Evaluate placement in a copy of the world in which this node owns the slot again.
	reclaimed := *w
	reclaimed.Surpluses = nil
	reclaimed.Slots = func(slot record.SlotKey) *record.Assignment {
		if slot == k {
			return mine
		}
		return w.Slots(slot)
	}
	return reclaimed.WhyMove(j, mine) == nil && reclaimed.WhyNoNetwork(j, mine) == nil
}

// sharesAllData reports whether all of the slot's data is known to be on network storage. It returns true for a slot without data.
func (w *World) sharesAllData(j *record.Job, k record.SlotKey) bool {
	pin := w.Pins(k.Pin())
	isLocalDirectory := func(path string) bool { return pin == nil || !slices.Contains(pin.Shared, path) }
	isLocalVolume := func(name string) bool {
		records := w.Volumes(name)
		return len(records) == 0 || slices.ContainsFunc(records, func(v *record.Volume) bool { return !v.Shared })
	}

	return !slices.ContainsFunc(j.Spec.Data(), isLocalDirectory) && !slices.ContainsFunc(j.Spec.BindingVolumes(k.Slot), isLocalVolume)
}

// AwaitsDisk reports whether the node owns the slot and is waiting for the file system with the slot's data to be mounted.
func (w *World) AwaitsDisk(k record.SlotKey, node api.NodeID) bool {
	a := w.Slots(k)
	return a != nil && a.AwaitsDisk() && a.Owner() == node
}

package world

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A Condition says how a wanted slot stands, and so whether the scheduler has to place it.
type Condition int

// The conditions.
const (
	Unserved  Condition = iota // nobody has the slot, so it has to be placed
	Undecided                  // the slot has to wait: its owner may come back, or is stopping the task
	Served                     // a live node has the slot
	Done                       // the slot's batch task is complete, for ever
	Spent                      // the slot must not run again: its only attempt is over or lost, or its program has ended by itself
)

// When a partition heals, records of owners on the other side arrive before the owners are seen
// to be alive. A record that changes more than healGap after its owner was last seen is a sign
// of life, and the owner gets healWait to follow.
const (
	healGap  = 5 * time.Second
	healWait = 10 * time.Second
)

// Condition says how slot k of j stands. It is
//
//   - Done when its batch task is complete, even if its node dies;
//   - Spent when its task has ended, or is lost, and must not start again;
//   - Served when its owner is alive and has it in a live state;
//   - Undecided while its owner is away but may come back, or is stopping a task that must never have two instances. With
//     on_partition "freeze" it is also Undecided while this node has not compared tables with the owner, which may know of
//     a later attempt on a node that is out of reach;
//   - Unserved otherwise.
//
// An owner that has not got the task running after twice its start timeout, and the pause before a restart, does not serve
// the slot, whatever its record says. Frozen slots are left to such an owner all the same, since the task may run there
// without others hearing of it.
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
	case !a.State.Live() && !endsBeforeNext(j, a):
		return Unserved
	}

	owner := w.Node(a.Owner())
	switch owner.PresenceAt(w.Now, time.Duration(j.Spec.FailoverAfter)) {
	case Gone:
		if j.Spec.Frozen() && owner.IsMember() {
			return Undecided // it may only be cut off: the slot is free once its owner leaves or is removed
		}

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

// endsBeforeNext reports whether a is stopping and must exit before its slot is placed again. That includes a preempted task, which
// would otherwise keep running until its replacement is good.
func endsBeforeNext(j *record.Job, a *record.Assignment) bool {
	return a.State == api.Stopping && (j.Spec.StopFirst() || a.Preempted())
}

// conditionAtMostOnce is [World.Condition] for a slot that runs at most once and has the record a. Only a declined award
// frees such a slot: after any other, the task may have run.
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

// abandoned reports whether the slot of attempt a need not wait for its absent owner, because its volumes were promoted on
// another node and the cluster has at most two members. In a larger cluster the slot waits, since an owner that is only cut
// off uses that time to stop its tasks.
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
	return members <= 2 || w.Bug == planted.SkipsOldLease
}

// WhyUnserved says why a slot of j is unserved. The record of the slot is a, or nil if it was never placed.
func (w *World) WhyUnserved(j *record.Job, a *record.Assignment) *reason.Reason {
	switch {
	case a == nil:
		return reason.New(reason.FirstPlacement)
	case a.Declined:
		return reason.New(reason.AwardDeclined, a.Reason)
	case a.State == api.Failed:
		return reason.New(reason.AttemptFailed, a.Ran(), a.Reason)
	case a.Preempted():
		return reason.FromText(a.Reason)
	case !a.State.Live():
		return reason.New(reason.TaskWas, a.State)
	}

	n := w.Node(a.Owner())
	who := n.NameOr("node " + n.ID.Short())
	switch {
	case n.Left:
		return reason.New(reason.OwnerLeft, who)
	case n.PresenceAt(w.Now, time.Duration(j.Spec.FailoverAfter)) != Gone:
		return reason.New(reason.OwnerLate, who)
	case n.Reason == "":
		return reason.New(reason.OwnerFailed, who)
	}
	return reason.New(reason.OwnerFailedAs, who, n.Reason, n.AbsentSince.UTC().Format("15:04:05.000Z"))
}

// DriverGrace is how long tasks stay on a node whose driver stopped working.
const DriverGrace = time.Minute

// WhyMove says why the attempt a, which runs the current version of j, should move to another node: its data is elsewhere,
// or its node drains, has lost the driver or does not meet the job's constraints. It returns nil if the attempt may stay,
// as it always does on the only node with its data.
func (w *World) WhyMove(j *record.Job, a *record.Assignment) *reason.Reason {
	j = j.ForSlot(a.Key.Slot)
	h := w.Holders(j, a.Key)
	if h != nil {
		has := slices.Contains(h.Nodes, a.Owner())
		switch {
		case !has && w.AnyUp(h):
			return h.Why
		case !has, slices.Contains(w.EligibleHolders(h), a.Owner()):
			return nil
		}
	}

	if n := w.Node(a.Owner()); n.Moving() {
		return reason.New(reason.NodeMoving, n.NameOr("node"), n.State)
	}
	if why := w.WhyDriverLost(j, a); why != nil || h != nil {
		return why
	}
	return w.WhyMisplaced(j, a)
}

// WhyDriverLost says that the owner of attempt a has been unable to use the driver of j for [DriverGrace], or returns nil.
// A task that runs there has to move, and one that is starting there will never run.
func (w *World) WhyDriverLost(j *record.Job, a *record.Assignment) *reason.Reason {
	since, lost := w.Node(a.Owner()).LostDrivers[j.Spec.Driver]
	if !lost || w.Now.Sub(since) < DriverGrace {
		return nil
	}
	return reason.New(reason.DriverLost, j.Spec.Driver)
}

// EarlierOf returns the attempt that goes on serving a slot while a new attempt starts, for the record of the new one. The
// slot's record so far is a, or nil. It returns nil if nothing serves the slot.
func (w *World) EarlierOf(a *record.Assignment) *record.Earlier {
	switch {
	case a == nil || a.Unreadable:
		return nil
	case a.State != api.Running, a.Replaces != "" && a.Earlier != nil:
		return a.Earlier
	case !w.Node(a.Owner()).Up():
		return nil
	}
	return &record.Earlier{
		Epoch: a.Ran(), Node: a.Owner(), Hash: a.Hash, ContainerID: a.ContainerID,
		StartedAt: a.StartedAt, Listens: a.Listens, HealthyAt: a.HealthyAt,
	}
}

// Earlier returns the older attempt that still serves slot k of j while the latest one is not good. It returns nil if there
// is none, if it does not run, if its node is gone, or if the slot is not wanted.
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

// MayReclaim reports whether this node may take a slot back after a partition for its attempt mine, which another node has
// replaced. It may if the scheduler would leave that attempt where it is.
//
// A slot that is frozen, runs at most once or has data on its node is never reclaimed. Such a slot is not replaced merely
// because its node is out of reach, so a user or a failover has moved it, and it stays moved. The records of that move are
// not consulted, since they may arrive later than the slot's.
func (w *World) MayReclaim(j *record.Job, mine *record.Assignment) bool {
	k := mine.Key
	if j.Lifecycle().AtMostOnce || j.Spec.Frozen() || !w.Index.CanRead(k.Job) {
		return false
	}
	if !w.sharesAllData(j, k) || w.BoundNodes(j, k) != nil {
		return false
	}

	reclaimed := *w
	reclaimed.Surpluses = nil
	reclaimed.Slots = func(of record.SlotKey) *record.Assignment {
		if of == k {
			return mine
		}
		return w.Slots(of)
	}
	return reclaimed.WhyMove(j, mine) == nil && reclaimed.WhyNoNetwork(j, mine) == nil
}

// sharesAllData reports whether all data of slot k of j, if it has any, is known to be on network storage.
func (w *World) sharesAllData(j *record.Job, k record.SlotKey) bool {
	pin := w.Pins(k.Pin())
	isLocalDirectory := func(path string) bool { return pin == nil || !slices.Contains(pin.Shared, path) }
	isLocalVolume := func(name string) bool {
		records := w.Volumes(name)
		return len(records) == 0 || slices.ContainsFunc(records, func(v *record.Volume) bool { return !v.Shared })
	}

	return !slices.ContainsFunc(j.Spec.Data(), isLocalDirectory) && !slices.ContainsFunc(j.Spec.BindingVolumes(k.Slot), isLocalVolume)
}

// AwaitsDisk reports whether that node owns slot k and waits for the file system with the slot's data to be mounted.
func (w *World) AwaitsDisk(k record.SlotKey, node api.NodeID) bool {
	a := w.Slots(k)
	return a != nil && a.AwaitsDisk() && a.Owner() == node
}

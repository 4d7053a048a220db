package world

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Anonymous volumes follow their task, but do not bind it as named volumes do. While their node can send them, the task starts only
// there, and that node migrates them first if the task has to leave. If it cannot send them, the task starts elsewhere without them.

// FollowingAnonymous returns the anonymous volumes of slot k of j if the task must not start anywhere without them, and else nil.
func (w *World) FollowingAnonymous(j *record.Job, k record.SlotKey) *record.AnonymousSet {
	set := w.AnonymousOf(j, k)
	if set == nil || !w.isWithinReach(j, set) || w.WhyAnonymousStay(set) != nil {
		return nil
	}
	if !w.Node(set.Node).Up() && w.Holders(j, k) != nil {
		return nil // a failover does not wait for them
	}
	return set
}

// isWithinReach reports whether a task of j can still count on the node and the engine that have set.
func (w *World) isWithinReach(j *record.Job, set *record.AnonymousSet) bool {
	n := w.Node(set.Node)
	lostAt, lost := n.LostDrivers[j.Spec.Driver]
	if lost && w.Now.Sub(lostAt) >= DriverGrace {
		return false
	}
	return n.PresenceAt(w.Now, time.Duration(j.Spec.FailoverAfter)) != Gone
}

// WhyAnonymousStay says why the node of set will not send it to another one, or returns nil.
func (w *World) WhyAnonymousStay(set *record.AnonymousSet) *reason.Reason {
	if set.GivenUp {
		return reason.FromText(set.Error)
	}
	if w.IsDrainOver(w.Node(set.Node)) {
		return reason.New(reason.AnonymousForced)
	}
	return w.WhyNoAnonymousMoves()
}

// WhyNoAnonymousMoves names a live node that runs an earlier release, or returns nil. Such a node would auction or accept a task without
// regard to where its anonymous volumes were sent.
func (w *World) WhyNoAnonymousMoves() *reason.Reason {
	var first *Node
	for _, n := range w.Nodes {
		if n.Alive && !n.MovesAnonymous && (first == nil || n.ID < first.ID) {
			first = n
		}
	}

	if first == nil {
		return nil
	}
	return reason.New(reason.AnonymousOldNode, w.NameOf(first.ID))
}

// IsDrainOver reports whether n drains, and no longer waits for its tasks and data to move.
func (w *World) IsDrainOver(n *Node) bool {
	return n.Record != nil && !n.Record.DrainBy.IsZero() && !w.Now.Before(n.Record.DrainBy) && n.State != StateLeaving
}

// MustLeave reports whether the next attempt at slot k of j cannot be on the node that has set, its anonymous volumes. To is the node on
// which it has to be, or "" if an auction chooses.
func (w *World) MustLeave(j *record.Job, k record.SlotKey, set *record.AnonymousSet) (to api.NodeID, must bool) {
	if h := w.Holders(j, k); h != nil {
		if slices.Contains(h.Nodes, set.Node) || !w.AnyUp(h) {
			return "", false // they move with the other data, if at all
		}
		return w.EligibleHolders(h)[0], true
	}
	return "", w.isUnwelcome(j, k, w.Node(set.Node))
}

// isUnwelcome reports whether n drains or leaves, or the placement rules of j keep slot k off it.
func (w *World) isUnwelcome(j *record.Job, k record.SlotKey, n *Node) bool {
	if a := w.Slots(k); a != nil && a.Owner() == n.ID {
		return n.Moving() || w.WhyMisplaced(j, a) != nil
	}
	return n.Moving() || w.WhyMisfit(j, n) != nil
}

// AwaitsAnonymous reports whether slot k of j must not be auctioned until its anonymous volumes have migrated.
func (w *World) AwaitsAnonymous(j *record.Job, k record.SlotKey) bool {
	set := w.FollowingAnonymous(j, k)
	if set == nil {
		return false
	}
	_, must := w.MustLeave(j, k, set)
	return must
}

// AnonymousToSend lists the slots whose anonymous volumes n has to send before it is empty. It leaves out a task that does not run if the
// migration keeps failing: a node is not kept for that.
func (w *World) AnonymousToSend(n *Node) []record.SlotKey {
	return slices.DeleteFunc(w.SlotsWithAnonymousOn(n.ID), func(k record.SlotKey) bool {
		j := w.Index.Jobs[k.Job].ForSlot(k.Slot)
		set := w.FollowingAnonymous(j, k)
		return set == nil || set.Error != "" && !w.IsToRun(j, k)
	})
}

// IsToRun reports whether slot k of j runs or is about to, as opposed to being stopped or over.
func (w *World) IsToRun(j *record.Job, k record.SlotKey) bool {
	condition := w.Condition(j, k)
	return w.Wants(j, k.Slot) && condition != Done && condition != Spent
}

// anonymousHolder returns the node with set, the anonymous volumes of slot k of j, if the next attempt should be there, and else nil.
func (w *World) anonymousHolder(j *record.Job, k record.SlotKey, set *record.AnonymousSet) *Holders {
	if set.GivenUp || !w.isWithinReach(j, set) || w.isUnwelcome(j, k, w.Node(set.Node)) {
		return nil
	}
	return &Holders{Nodes: []api.NodeID{set.Node}, Why: w.describeAnonymous(set)}
}

// describeAnonymous says, for users, which node has set.
func (w *World) describeAnonymous(set *record.AnonymousSet) *reason.Reason {
	return reason.New(reason.HasData, w.NameOf(set.Node), reason.List(set.Paths()))
}

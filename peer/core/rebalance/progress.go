package rebalance

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Progress returns the state of a move that a coordinator has started. For a failed move it also returns the reason.
func Progress(w *world.World, m Move) (api.MoveState, *reason.Reason) {
	j, a := w.Job(m.Key.Job), w.Slots(m.Key)
	switch {
	case !j.Wants(m.Key.Slot) || j.Incarnation() != m.Key.Incarnation || a == nil:
		// The slot is no longer wanted, or the job was recreated.
		return api.MoveFailed, reason.New(reason.ChangedDuringMove)
	case a.Epoch() <= m.Epoch:
		// The record of the new attempt has not arrived yet.
		return api.MoveBegun, nil
	case a.Owner() != m.To && a.Epoch() > m.Epoch+1:
		// The attempt on the target node has already been replaced by a later one.
		return api.MoveFailed, reason.New(reason.MovedInstanceStopped, w.NameOf(m.To), a.AuctionReason)
	case a.Owner() != m.To:
		return api.MoveFailed, reason.New(reason.ChangedDuringMove)
	case a.Good():
		return api.MoveDone, nil
	case !a.State.Live():
		return api.MoveFailed, reason.New(reason.MovedInstanceStopped, w.NameOf(m.To), a.Reason)
	case !w.Node(m.To).Up():
		return api.MoveFailed, reason.New(reason.MoveLostNode, w.NameOf(m.To))
	}
	return api.MoveBegun, nil
}

// UnderWay reports whether any move is still waiting for its new instance to prove healthy, for example after an interrupted rebalance.
func UnderWay(w *world.World) bool {
	for _, j := range w.CurrentJobs() {
		for i := range w.Wanted(j) {
			if a := w.Slots(j.Slot(i)); a != nil && a.OnRebalanceTrial() && w.Condition(j, a.Key) == world.Served {
				return true
			}
		}
	}
	return false
}

// OutdatedNodes returns the sorted names of the live nodes that run release 0.3.0 or earlier. Rebalancing is unsafe with such a node: it
// would stop the old instance before the new one has proved healthy, or roll a job back because a move failed.
func OutdatedNodes(w *world.World) (names []string) {
	for id, n := range w.Nodes {
		if n.Alive && !n.CanRead(api.FormatFour) {
			names = append(names, w.NameOf(id))
		}
	}
	slices.Sort(names)
	return names
}

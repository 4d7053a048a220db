package rebalance

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Progress returns how the move m stands that a coordinator has begun, and why it has failed if it has.
func Progress(w *world.World, m Move) (api.MoveState, *reason.Reason) {
	j, a := w.Job(m.Key.Job), w.Slots(m.Key)
	switch {
	case !j.Wants(m.Key.Slot) || j.Incarnation() != m.Key.Incarnation || a == nil:
		return api.MoveFailed, reason.New(reason.MoveOvertaken)
	case a.Epoch() <= m.Epoch: // the record of the new attempt is on its way
		return api.MoveBegun, nil
	case a.Owner() != m.To && a.Epoch() > m.Epoch+1: // the next attempt has followed already
		return api.MoveFailed, reason.New(reason.MoveEnded, w.NameOf(m.To), a.AuctionReason)
	case a.Owner() != m.To:
		return api.MoveFailed, reason.New(reason.MoveOvertaken)
	case a.Good():
		return api.MoveDone, nil
	case !a.State.Live():
		return api.MoveFailed, reason.New(reason.MoveEnded, w.NameOf(m.To), a.Reason)
	case !w.Node(m.To).Up():
		return api.MoveFailed, reason.New(reason.MoveLostNode, w.NameOf(m.To))
	}
	return api.MoveBegun, nil
}

// UnderWay reports whether the new instance of some move has yet to prove itself, as after a rebalance that was broken off.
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

// TooOld returns the names of the live nodes that run release 0.3.0 or an earlier one, sorted. Such a node would stop an old instance
// for a new one that has not proved itself, or roll a job back for a move that has failed.
func TooOld(w *world.World) (names []string) {
	for id, n := range w.Nodes {
		if n.Alive && !n.CanRead(api.FormatFour) {
			names = append(names, w.NameOf(id))
		}
	}
	slices.Sort(names)
	return names
}

package plan

import (
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// rebalanced returns the auction that moves the first of the slots of j for which a user has asked so, or nil if none may move now.
// The user's node has checked the same, but its table may be older.
func rebalanced(w *world.World, j *record.Job, slots []int) *action.Auction {
	if len(slots) == 0 || w.WhyUnsettled(j) != nil && w.Bug != planted.RebalancesAtOnce {
		return nil
	}
	for _, i := range slots {
		if k := j.Slot(i); w.WhyStays(j, w.Slots(k)) == nil {
			r := w.MemoryOf(k).Rebalancing
			return &action.Auction{Job: j.Spec.Name, Incarnation: j.Incarnation(), Slots: []int{i}, Reason: r.Why, Move: true, To: r.To}
		}
	}
	return nil
}

package status

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// whyAtMostOnce says why a slot does not run, if the reason is that it runs at most once, or nil.
func whyAtMostOnce(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	if !j.Lifecycle().AtMostOnce {
		return nil
	}
	a, taker := w.Slots(k), w.Node(j.Awarder.Node)
	switch condition := w.Condition(j, k); {
	case condition == world.Unserved && !w.AwarderRemains(j):
		return reason.New(reason.AwarderLeft)
	case condition == world.Unserved && !taker.IsAwarderOf(j):
		return reason.New(reason.AwarderAway, taker.NameOr(j.Awarder.Node.Short()))
	case condition == world.Undecided && a.State == record.Awarded:
		return reason.New(reason.NotDecided, w.NameOf(a.Owner()))
	case condition == world.Spent && !a.State.Final():
		ran := reason.MayHaveRun
		if a.State == api.Running {
			ran = reason.RanOnce
		}
		return reason.New(ran, w.NameOf(a.Owner()), k.Job)
	}
	return nil
}

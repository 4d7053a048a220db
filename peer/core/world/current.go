package world

import (
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// IsCurrent reports whether this node's view is current. If it is not, other nodes may have done things of which this one has yet to
// hear. It then looks after its own tasks, and acts for nobody else.
func (w *World) IsCurrent() bool { return w.Stale == nil }

// WhyJobStale returns why this node's view is too old to coordinate j, or nil. No view is too old for a job whose tasks only one node
// awards, nor for one that was created when this node was back already.
func (w *World) WhyJobStale(j *record.Job) *reason.Reason {
	if w.IsCurrent() || j.Lifecycle().AtMostOnce {
		return nil
	}
	if created := j.Incarnation(); created > w.StaleSince.UnixMilli() && created <= w.Now.UnixMilli() {
		return nil
	}
	return w.Stale
}

// WhySlotStale is like [World.WhyJobStale] for the auction of the unserved slot k. That also goes ahead if the slot belongs to one node,
// or if its last owner is there: a node's own tasks start again whatever its view.
func (w *World) WhySlotStale(j *record.Job, k record.SlotKey) *reason.Reason {
	why := w.WhyJobStale(j)
	if why == nil || j.Lifecycle().Global {
		return nil
	}
	if a := w.Slots(k); a != nil {
		if owner := w.Node(a.Owner()); owner.Up() && !owner.Unsynced {
			return nil
		}
	}
	return why
}

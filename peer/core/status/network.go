package status

import (
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// whyGuestStays says that a guest stays on a node that drains or leaves, since its lender does, or nil.
func whyGuestStays(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	lender := w.Job(j.Spec.NetworkOf())
	if lender == nil || lender.Spec.NetworkOf() != "" {
		return nil
	}
	slot := lender.NetworkSlot(a.Key.Slot)
	if b := w.Slots(slot); b == nil || b.Owner() != a.Owner() || whyDataStays(w, lender, b) == nil {
		return nil
	}
	return reason.New(reason.SidecarStays, slot)
}

package status

import (
	"slices"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// whyMisplacedStays says why a slot stays on a node that may not run it, or nil.
func whyMisplacedStays(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	h := w.Holders(j, a.Key)
	if h == nil || !slices.Contains(h.Nodes, a.Owner()) {
		return nil
	}
	switch why := w.WhyMisplaced(j, a); {
	case why == nil:
		return nil
	case h.Sidecar:
		return reason.New(reason.MisplacedSidecar, h.Why, why)
	default:
		return reason.New(reason.MisplacedHolder, h.Why, why)
	}
}

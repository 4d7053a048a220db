package status

import (
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// whyHomeLost is WhyVolumeLost for what the home of slot k has noted. It returns nil if that has all its volumes, or is away.
func whyHomeLost(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if home := w.PrimaryOf(name); home != nil && home.Lost && w.IsReachable(home) {
			return w.WhyVolumeLost(k, w.NameOf(w.NodeOfVolume(home)), name)
		}
	}
	return nil
}

package status

import (
	"cmp"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// FailsOver reports whether a slot whose data is on an unreachable node will fail over to a copy automatically.
func FailsOver(w *world.World, j *record.Job, k record.SlotKey) bool {
	// If the slot is tied to another slot's data, that slot decides.
	if h := w.AbsentHolders(j, k); h != nil && h.DataOf != (record.SlotKey{}) {
		j, k = w.Job(h.DataOf.Job), h.DataOf
	}
	return !j.Lifecycle().AtMostOnce && WhyNoFailoverYet(w, j, k).Is(reason.FailsOver)
}

// whyAllRefuse returns a reason if every node with a usable copy of the named volume refuses to run the slot. The reason describes the last
// such node. It returns nil if any of these nodes accepts, or if there is no usable copy.
func whyAllRefuse(w *world.World, k record.SlotKey, name string) (why *reason.Reason) {
	for _, v := range w.Volumes(name) {
		if !v.IsReplica() || v.Damaged || !w.IsReachable(v) {
			continue
		}

		n := w.Node(w.NodeOfVolume(v))
		refusal := cmp.Or(w.WhyCannotRead(n, k), reason.FromText(v.Refusal))
		if n.IsEvacuating() {
			refusal = reason.New(reason.ReplicaDrains, w.NameOf(n.ID))
		}
		if refusal == nil {
			return nil
		}
		why = reason.New(reason.ReplicaRefuses, w.NameOf(n.ID), refusal)
	}
	return why
}

package status

import (
	"cmp"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// FailsOver reports whether slot k of j, whose data are on a node that is away, will go on with a replica without a user's decision.
func FailsOver(w *world.World, j *record.Job, k record.SlotKey) bool {
	if h := w.AbsentHolders(j, k); h != nil && h.DataOf != (record.SlotKey{}) {
		j, k = w.Job(h.DataOf.Job), h.DataOf
	}
	return !j.Lifecycle().AtMostOnce && WhyNoFailoverYet(w, j, k).Is(reason.FailsOver)
}

// whyAllRefuse says that no node with a usable replica of the named volume can run slot k, or returns nil.
func whyAllRefuse(w *world.World, k record.SlotKey, name string) (why *reason.Reason) {
	for _, v := range w.Volumes(name) {
		if !v.IsReplica() || v.Damaged || !w.IsReachable(v) {
			continue
		}

		n := w.Node(w.NodeOfVolume(v))
		refusal := cmp.Or(w.WhyCannotRead(n, k), reason.FromText(v.Refusal))
		if n.Moving() {
			refusal = reason.New(reason.ReplicaDrains, w.NameOf(n.ID))
		}
		if refusal == nil {
			return nil
		}
		why = reason.New(reason.ReplicaRefuses, w.NameOf(n.ID), refusal)
	}
	return why
}

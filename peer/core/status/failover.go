package status

import (
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// FailsOver reports whether slot k of j, whose data are on a node that is away, will go on with a replica without a user's decision.
func FailsOver(w *world.World, j *record.Job, k record.SlotKey) bool {
	if h := w.AbsentHolders(j, k); h != nil && h.DataOf != (record.SlotKey{}) {
		j, k = w.Job(h.DataOf.Job), h.DataOf
	}
	return WhyNoFailoverYet(w, j, k).Is(reason.FailsOver)
}

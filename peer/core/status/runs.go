package status

import (
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// EarlierRuns lists the slots of j in its earlier runs: slot i of each or, if i is negative, all.
func EarlierRuns(w *world.World, j *record.Job, i int) (out []record.SlotKey) {
	r := w.Index.Runs[j.Spec.Name]
	if r == nil || r.Removed || j.Removed || int64(r.Stamp.Major) != j.Incarnation() {
		return nil
	}
	for _, run := range r.Runs {
		for _, t := range run.Tasks {
			if i < 0 || t.Slot == i {
				out = append(out, t.Ended.Key)
			}
		}
	}
	return out
}

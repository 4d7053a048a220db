package plan

import (
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// rollBack returns the RollBack of a job, or nil if there is none to make.
func rollBack(w *world.World, j *record.Job, t tally) *action.RollBack {
	if len(t.failed) <= j.Spec.MayFail(t.wanted) || !j.MayRollBack() || !w.SeesMost() && !w.SeesAllOf(j) {
		return nil
	}
	i := slices.IndexFunc(t.failed, func(a *record.Assignment) bool {
		tried := !a.StartedAt.IsZero() || a.Failures >= 2 // else it may be that only one node cannot start it
		return tried && a.Replaces == j.Previous.Template
	})
	if i < 0 {
		return nil
	}
	failed := t.failed[i]
	return &action.RollBack{Job: j.Spec.Name, ETag: j.ETag, Why: fmt.Sprintf("%s: %s", failed.Key, failed.Reason)}
}

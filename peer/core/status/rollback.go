package status

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// whyNotBack says why a job keeps a version that fails, if that is because too many members are away, or nil.
// A is a task of it.
func whyNotBack(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	if a.State != api.Failed || a.Hash != j.Hash || a.Replaces == "" || !j.MayRollBack() || w.SeesMost() || w.SeesAllOf(j) {
		return nil
	}
	alive, all := w.MembersAlive()
	return reason.New(reason.NotRolledBack, alive, all, j.Spec.Name)
}

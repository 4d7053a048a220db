package status

import (
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// whyNotSent says why a slot has not moved to the node that a user has named, or nil.
func whyNotSent(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	to := w.MovesTo(j, a.Key)
	if to == "" || a.MigrationError == "" {
		return nil
	}
	return reason.New(reason.NotMigratedYet, w.NameOf(to), a.MigrationError, a.Key, w.NameOf(a.Owner()))
}

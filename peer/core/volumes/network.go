package volumes

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// notMovable returns the error for a slot that orch move cannot move, since it runs where another one has to.
func notMovable(w *world.World, j *record.Job, k record.SlotKey) *api.Error {
	h := w.Holders(j, k)
	if h == nil || w.DataHolders(j, k) != nil {
		return nil
	}
	return api.Errorf(api.NotMovable, "%s runs with another task: %s", k, h.Why).WithHint("move that task, and %s follows", k)
}

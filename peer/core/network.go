package core

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// notMovableOfWorld returns the error for a slot that orch move cannot move, since it runs where another one has to.
func notMovableOfWorld(w *world.World, j *record.Job, k record.SlotKey) *api.Error {
	h := w.Holders(j, k)
	if h == nil || w.DataHolders(j, k) != nil {
		return nil
	}
	return api.Errorf(api.NotMovable, "%s runs with another task: %s", k, h.Why).WithHint("move that task, and %s follows", k)
}

// networkFor returns the ID of the container whose network a task made from spec uses, or "".
func (c *Core) networkFor(spec *api.Job, i int) string {
	if spec.NetworkOf() == "" {
		return ""
	}
	if _, running := reconcile.NetworkOwners(spec, i, c.index.Jobs, c.listing.Containers); len(running) > 0 {
		return running[len(running)-1].ID
	}
	return ""
}

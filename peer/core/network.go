package core

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
)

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

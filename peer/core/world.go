package core

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// World returns what this node knows now.
func (c *Core) World(now time.Time) *world.World { return c.snapshot(c.view(now)) }

// view is World for a look that is over before the Core changes: it needs no copies of anything.
func (c *Core) view(now time.Time) *world.World {
	w := &world.World{Self: c.cfg.ID, Now: now, Nodes: c.nodes(now), Unseen: c.unseen(), NotReady: c.notReady, NodeName: c.cfg.Name, Engine: c.engine, Loss: c.loss, Clones: c.clones}
	w.Clock = c.clockState(w.Nodes, now)
	c.read(w, c.index)
	return w
}

// snapshot returns w as it can be handed out.
func (c *Core) snapshot(w *world.World) *world.World {
	clear(c.index.Owned)
	now := *c.index
	c.read(w, &now)
	w.RankCache, w.Surpluses = nil, nil // what the plan has worked out
	return w
}

// read makes w show what x and the memory of c have.
func (c *Core) read(w *world.World, x *index.Index) {
	w.Index, w.Slots, w.Pins, w.Volumes, w.Secrets, w.Job, w.Sidecars = x, x.Slot, x.Pin, x.VolumesNamed, x.Secret, x.Job, x.SidecarsOf
	w.Changed, w.Memory, w.Auctions, w.Bug = x.ChangedAt, c.memory, c.auctions, c.faults.Bug
}

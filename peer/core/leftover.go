package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// When several agents share a machine and one dies, its containers keep running: their engine, or
// the kernel, is still there. By then their slots run elsewhere, so another agent on the machine
// has to end them. It does so only if three things are true: the table does not want the container,
// gossip has reported its node dead for a while, and nobody holds the lock that the agent of that
// node holds while it runs. The lock tells a dead agent from one that is only cut off.

// leftoverAfter is how long gossip has to report a node dead before its containers are ended,
// unless Config.Leftover says otherwise.
const leftoverAfter = 60 * time.Second

// WhyLeftover says why a container of another node on this machine is to be ended, or nil.
func (c *Core) WhyLeftover(h runtime.Container, now time.Time) *reason.Reason {
	l := h.Labels
	if !c.acts() || !c.longDead(l.Node, now) || !c.index.CanRead(l.Job) { // a node that can read the job may want it
		return nil
	}
	o := reconcile.Leftover{
		Container: h, Job: c.index.Jobs[l.Job], Slot: c.index.Slot(record.SlotKey{Job: l.Job, Incarnation: l.Life, Slot: l.Slot}),
		IncarnationsKnown: c.livesKnown(c.view(now)), Now: now,
	}
	m := c.index.Members[l.Node]
	o.Gone = m == nil && o.IncarnationsKnown || m != nil && m.Removed
	return o.WhyEnd()
}

// longDead reports whether gossip has reported a node dead or gone for Config.Leftover.
// Surroundings.Dead, which is faster, does not count. A node that gossip does not name was dead
// before this one started.
func (c *Core) longDead(id api.NodeID, now time.Time) bool {
	since := c.cfg.Started
	if m, ok := members.Newest(c.cfg.Cluster.Members())[string(id)]; ok {
		if m.Status == members.Alive {
			return false
		}
		since = m.Since
	}
	return now.Sub(since) >= c.cfg.Leftover
}

// AnyLeftovers reports whether a node may have left containers on this machine. In a healthy
// cluster none has, and nobody needs to look.
func (c *Core) AnyLeftovers(now time.Time) bool {
	if now.Sub(c.cfg.Started) < c.cfg.Leftover {
		return false
	}
	for id, n := range c.nodes(now) {
		if id != c.cfg.ID && !n.Alive {
			return true
		}
	}
	for _, m := range c.index.Members {
		if m.Removed {
			return true
		}
	}
	return false
}

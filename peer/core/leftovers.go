package core

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// When several agents share a machine and one dies, its containers keep running: their engine, or the kernel, is still there. By then
// their slots run elsewhere, so another agent on the machine has to end them. It does so only if three things are true: the table does
// not want the container, gossip has reported its node dead for a while, and nobody holds the lock that the agent of that node holds
// while it runs. The lock tells a dead agent from one that is only cut off.

// leftoverAfter is how long gossip has to report a node dead before its containers are ended, unless Config.Leftover says otherwise.
const leftoverAfter = 60 * time.Second

// WhyLeftover returns why this agent should stop a container that a dead agent on the same machine has left, or nil if it should not.
func (c *Core) WhyLeftover(h runtime.Container, now time.Time) *reason.Reason {
	l := h.Labels
	if !c.Phase.acts() || !c.Peers.longDead(l.Node, now) || !c.index.CanRead(l.Job) { // a node that can read the job may want it
		return nil
	}

	o := reconcile.Leftover{
		Container: h, Job: c.index.Jobs[l.Job], Slot: c.index.Slot(record.SlotKey{Job: l.Job, Incarnation: l.Incarnation, Slot: l.Slot}),
		IncarnationsKnown: c.Table.incarnationsKnown(c.view(now)), Now: now,
	}
	m := c.index.Members[l.Node]
	o.Gone = m == nil && o.IncarnationsKnown || m != nil && m.Removed
	return o.WhyEnd()
}

// AnyLeftovers reports whether a dead or removed node may have left containers on this machine. If not, the caller need not list the
// containers of other nodes.
func (c *Core) AnyLeftovers(now time.Time) bool {
	if now.Sub(c.cfg.Started) < c.cfg.Leftover {
		return false
	}

	for id, n := range c.Peers.nodes(now) {
		if id != c.cfg.ID && !n.Alive && c.Peers.longDead(id, now) {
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

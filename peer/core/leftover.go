package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/reason"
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

// Leftover is a container of a dead node on this machine, and what this node knows about it.
type Leftover struct {
	runtime.Container
	Job        *record.Job
	Slot       *record.Assignment
	Gone       bool // its node has left or was removed, and will not come back
	LivesKnown bool // as in Local
	Now        time.Time
}

// WhyEnd says why the table does not want the container where it is, or nil. An exited container
// is kept for its logs, as its node would keep it, while that node may come back.
func (o Leftover) WhyEnd() *reason.Reason {
	l, j, a := o.Labels, o.Job, o.Slot
	switch {
	case j == nil || j.Incarnation() < l.Life:
		if o.LivesKnown {
			return reason.New(reason.UnknownJob)
		}
		return nil
	case j.Incarnation() > l.Life, j.Removed:
		return reason.New(reason.JobRemoved)
	case o.State == runtime.Exited && o.Gone:
		return reason.New(reason.NodeGone)
	case o.State == runtime.Exited && o.Now.Sub(o.FinishedAt) > record.LogsKept:
		return reason.New(reason.LogsTooOld)
	case o.State == runtime.Exited:
		return nil
	case !j.Wants(l.Slot), j.Lifecycle().Global: // the node is dead, and a global job wants no task there
		return reason.New(reason.SlotUnwanted)
	case a != nil && a.Owner() != l.Node && (a.State == api.Running || a.State == api.Complete || j.Spec.StopFirst()):
		return reason.New(reason.SlotTaken) // until it runs there, this copy may be the only one
	}
	return nil
}

// WhyLeftover says why a container of another node on this machine is to be ended, or nil.
func (c *Core) WhyLeftover(h runtime.Container, now time.Time) *reason.Reason {
	l := h.Labels
	if !c.acts() || !c.longDead(l.Node, now) || !c.index.CanRead(l.Job) { // a node that can read the job may want it
		return nil
	}
	o := Leftover{
		Container: h, Job: c.index.Jobs[l.Job], Slot: c.index.Slot(record.SlotKey{Job: l.Job, Incarnation: l.Life, Slot: l.Slot}),
		LivesKnown: c.livesKnown(c.world(now)), Now: now,
	}
	m := c.index.Members[l.Node]
	o.Gone = m == nil && o.LivesKnown || m != nil && m.Removed
	return o.WhyEnd()
}

// longDead reports whether gossip has reported a node dead or gone for Config.Leftover.
// Surroundings.Dead, which is faster, does not count. A node that gossip does not name was dead
// before this one started.
func (c *Core) longDead(id api.NodeID, now time.Time) bool {
	since := c.cfg.Started
	if m, ok := members.Newest(c.cfg.Around.Members())[string(id)]; ok {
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

package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file says which news are urgent: for this node to look at, and for the other nodes to get.

// How long a record of this node may wait for later ones before it goes to the other nodes.
const (
	acceptedDelay = 20 * time.Millisecond  // a process runs by then, so only the record "running" is sent
	crowdDelay    = 200 * time.Millisecond // while more tasks wait for their turn to start
)

// IsUrgent reports whether this node should look at once after it has taken a record. It need not if the record only says that
// other nodes are starting a new job, which is what most records of a busy cluster say. A wrong answer only costs time, since each
// look sees all that has changed.
func (c *Core) IsUrgent(r gossip.Record) bool {
	switch e := c.entry(r.Key); {
	case e.Job != nil:
		j, last := e.Job, world.World{Nodes: c.lastNodes}
		return j.Removed || j.Version() > 1 || len(c.index.Slots[j.Spec.Name]) > 0 || last.Coordinator(j) == c.cfg.ID
	case e.Slot != nil:
		return e.Slot.Involves(c.cfg.ID) || !e.Slot.IsFirst()
	}
	return true
}

// Delay returns how long records that this node has written may wait until the other nodes get them. Only records of first attempts
// wait. "Accepted" can, since the auctioneer has it from the answer to its award. While many tasks start here, "running" and changes
// of health wait too, and other nodes send connections to these tasks that much later.
func (c *Core) Delay(recs ...gossip.Record) time.Duration {
	delay := crowdDelay
	for _, r := range recs {
		switch a := c.entry(r.Key).Slot; {
		case a == nil || !a.IsFirst():
			return 0
		case len(c.flows) > c.cfg.MaxStarts:
		case a.State == api.Accepted:
			delay = acceptedDelay
		default:
			return 0
		}
	}
	return delay
}

package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file says which nodes need a record at once, and which records can wait. A wrong answer only costs time, since all nodes get all
// records, and each tick sees all that has changed.

// How long a record of this node may wait for later ones before it goes to the other nodes.
const (
	acceptedDelay = 20 * time.Millisecond  // a quick task runs by then, so that only its record "running" is sent
	crowdDelay    = 200 * time.Millisecond // while more tasks wait for their turn to start
)

// IsUrgent reports whether this node should tick at once after it has applied the record r. It need not if r is about a job in which it has
// no part, as most records of a large cluster are.
func (c *Core) IsUrgent(r gossip.Record) bool {
	e := c.Table.entry(r.Key)
	switch {
	case e.Job != nil:
		return c.hasPartIn(e.Job)
	case e.Slot != nil:
		j, followed := c.index.Jobs[e.Slot.Key.Job], len(c.index.Sidecars[e.Slot.Key.Job]) > 0
		freesCapacity := e.Slot.State.Final() && len(c.Auctioneer.waitingJobs()) > 0
		if followed || freesCapacity || e.Slot.Involves(c.cfg.ID) {
			return true
		}
		return !e.Slot.IsFirst() && (j == nil || c.hasPartIn(j))
	}
	return true
}

// hasPartIn reports whether this node may have something to do when the job j or one of its slots changes: it coordinates the job, or has a
// task of it, or the job is tied to other jobs or to data.
func (c *Core) hasPartIn(j *record.Job) bool {
	name := j.Spec.Name
	if len(c.index.Sidecars[name]) > 0 || len(j.Spec.BindingVolumes(0)) > 0 {
		return true
	}

	for k := range c.index.Mine {
		if k.Job == name {
			return true
		}
	}
	return slices.ContainsFunc(c.Machine.listing.Containers, func(h action.Container) bool { return h.Labels.Job == name }) ||
		c.lastCoordinator(j) == c.cfg.ID
}

// lastCoordinator returns the coordinator of j by the nodes of the last tick, or "".
func (c *Core) lastCoordinator(j *record.Job) api.NodeID {
	last := world.World{Nodes: c.Peers.lastNodes}
	return last.Coordinator(j)
}

// Awaiting returns the other nodes that wait for records which this node has written and applied, sorted: for a job, its coordinator. For
// a slot, they are the node at which a user last changed the job and may be waiting; the node whose instance is being replaced; and the
// coordinator, except while the first attempt starts or runs.
func (c *Core) Awaiting(recs []gossip.Record) []api.NodeID {
	var ids []api.NodeID
	for _, r := range recs {
		e := c.Table.entry(r.Key)
		switch {
		case e.Job != nil:
			ids = append(ids, c.lastCoordinator(e.Job))
		case e.Slot != nil && c.index.Jobs[e.Slot.Key.Job] != nil:
			j := c.index.Jobs[e.Slot.Key.Job]
			ids = append(ids, record.WriterID(j.Stamp))
			if !e.Slot.IsFirst() {
				ids = append(ids, c.lastCoordinator(j))
			}
			if e.Slot.Earlier != nil {
				ids = append(ids, e.Slot.Earlier.Node)
			}
		}
	}

	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id api.NodeID) bool { return id == "" || id == c.cfg.ID })
}

// SendDelay returns how long the caller may hold back records that this node has written, to send them to the other nodes in a batch. Only
// records of the first attempts at slots wait. "Accepted" can, since the auctioneer has it from the answer to its award. While many tasks
// start here, "running" and changes of health wait too, and other nodes send connections to these tasks that much later.
func (c *Core) SendDelay(recs ...gossip.Record) time.Duration {
	delay := crowdDelay
	for _, r := range recs {
		a := c.Table.entry(r.Key).Slot
		switch {
		case a == nil || !a.IsFirst():
			return 0
		case len(c.flows.running) > c.cfg.MaxStarts:
		case a.State == api.Accepted:
			delay = acceptedDelay
		default:
			return 0
		}
	}
	return delay
}

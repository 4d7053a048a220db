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

// This file decides which nodes need a record immediately, and which records can wait. A wrong decision only causes a delay, because
// every node eventually receives every record, and each tick sees all changes.

// How long a record of this node may wait for later ones before it goes to the other nodes.
const (
	acceptedDelay     = 20 * time.Millisecond  // a quick task runs by then, so that only its record "running" is sent
	startBacklogDelay = 200 * time.Millisecond // while more tasks wait for their turn to start
)

// IsUrgent reports whether this node should tick immediately after applying the record. Records about jobs that do not involve this
// node can wait, and they are the majority in a large cluster.
func (c *Core) IsUrgent(r gossip.Record) bool {
	e := c.Table.entry(r.Key)
	switch {
	case e.Job != nil:
		return c.isInvolvedIn(e.Job)
	case e.Slot != nil:
		j, hasSidecars := c.index.Jobs[e.Slot.Key.Job], len(c.index.Sidecars[e.Slot.Key.Job]) > 0
		freesCapacity := e.Slot.State.Final() && len(c.Auctioneer.waitingJobs()) > 0
		if hasSidecars || freesCapacity || e.Slot.Involves(c.cfg.ID) {
			return true
		}

		// A slot's first attempt that is starting or running on another node needs no reaction.
		return !e.Slot.IsFirst() && (j == nil || c.isInvolvedIn(j))
	}
	return true
}

// isInvolvedIn reports whether this node may have to react when the job or one of its slots changes. This is the case if the node
// coordinates the job or has one of its tasks, or if the job has sidecars or volumes that tie it to a node.
func (c *Core) isInvolvedIn(j *record.Job) bool {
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

// lastCoordinator returns the job's coordinator according to the membership at the last tick, or "".
func (c *Core) lastCoordinator(j *record.Job) api.NodeID {
	last := world.World{Nodes: c.Peers.lastNodes}
	return last.Coordinator(j)
}

// UrgentRecipients returns the sorted IDs of the other nodes that need the given records promptly. This node must already have applied the
// records.
//
// A job record is needed by the job's coordinator. A slot record is needed by the node where a user last changed the job and may be
// waiting, and by the node whose instance is being replaced. The coordinator needs it too, unless it only shows the slot's first
// attempt starting or running.
func (c *Core) UrgentRecipients(recs []gossip.Record) []api.NodeID {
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

// SendDelay returns how long the caller may hold this node's new records in order to send them as a batch. Only records of a slot's
// first attempt are ever delayed.
func (c *Core) SendDelay(recs ...gossip.Record) time.Duration {
	delay := startBacklogDelay
	for _, r := range recs {
		a := c.Table.entry(r.Key).Slot
		switch {
		case a == nil || !a.IsFirst():
			return 0
		case len(c.flows.running) > c.cfg.MaxStarts:
			// Many tasks are starting, so "running" and health changes wait too. Other nodes route connections to these tasks that much
			// later.
		case a.State == api.Accepted:
			// The auctioneer already has this record from the response to its award.
			delay = acceptedDelay
		default:
			return 0
		}
	}
	return delay
}

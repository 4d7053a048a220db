package core

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/planted"
)

// A node stops the containers of jobs that the table does not have, since they must have been removed. That does not follow if the table
// was damaged or lost. Such a node keeps its containers until it has the table of a member that was there before, or until a user says
// that it need not. It gossips that meanwhile, so that nodes with empty tables do not reassure each other.

// TableIsBack reports whether this node, after losing its table, has synced with a node that knows what became of its jobs. Such a node
// has an intact table, and joined before the loss and before any container of an unknown job started.
func (c *Core) TableIsBack(now time.Time) bool {
	if c.Table.loss == nil || !c.Machine.listing.Complete() {
		return false
	}

	before := c.cfg.Started.UnixMilli()
	if !c.Table.loss.At.IsZero() {
		before = c.Table.loss.At.UnixMilli()
	}

	for _, container := range c.Machine.listing.Containers {
		if c.ofUnknownJob(container) {
			before = min(before, max(container.Labels.Incarnation, container.StartedAt.UnixMilli()))
		}
	}

	for id, n := range c.Peers.nodes(now) {
		witness := !n.TableLost && n.Record != nil && n.Joined <= before
		compared := id != c.cfg.ID && n.Alive && !n.Unsynced
		if compared && (witness || c.faults.Bug == planted.TrustsAnyTable) {
			return true
		}
	}
	return false
}

// ofUnknownJob reports whether the table lacks the job of a container, or has only an older incarnation of it.
func (c *Core) ofUnknownJob(container action.Container) bool {
	j := c.index.Jobs[container.Labels.Job]
	return j == nil || j.Incarnation() < container.Labels.Incarnation
}

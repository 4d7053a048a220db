package core

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/planted"
)

// A node normally stops containers whose job is not in the table, because the job must have been removed. That conclusion is unsafe if
// the table was damaged or lost. The node then keeps its containers until it has synced with a member that predates the loss, or until
// a user overrides the wait. Meanwhile it gossips the loss, so that nodes with empty tables do not vouch for each other.

// TableRecovered reports whether this node has recovered from losing its table, by syncing with a node that knows the fate of its jobs.
// That node must have an intact table, and must have joined before the loss and before any local container of an unknown job started.
func (c *Core) TableRecovered(now time.Time) bool {
	if c.Table.loss == nil || !c.Machine.listing.Complete() {
		return false
	}

	cutoff := c.cfg.Started.UnixMilli()
	if !c.Table.loss.At.IsZero() {
		cutoff = c.Table.loss.At.UnixMilli()
	}

	for _, container := range c.Machine.listing.Containers {
		if c.ofUnknownJob(container) {
			cutoff = min(cutoff, max(container.Labels.Incarnation, container.StartedAt.UnixMilli()))
		}
	}

	for id, n := range c.Peers.nodes(now) {
		knowsJobs := !n.TableLost && n.Record != nil && n.Joined <= cutoff
		synced := id != c.cfg.ID && n.Alive && !n.Unsynced

		// Only the simulator sets the planted bug.
		if synced && (knowsJobs || c.faults.Bug == planted.TrustsAnyTable) {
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

package core

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
)

// A node normally stops containers whose job is not in the table, because the job must have been removed. That conclusion
// is unsafe if the table was damaged or lost. The node then keeps its containers until it has synced with a member that
// predates the loss, or until a user overrides the wait. Meanwhile it gossips the loss, so that nodes with empty tables
// do not vouch for each other.

// TableRecovered reports whether this node has recovered from losing its table, by syncing with a node that knows what
// became of its jobs.
func (c *Core) TableRecovered(now time.Time) bool {
	if c.Table.loss == nil || !c.Machine.listing.Complete() {
		return false
	}

	cutoff := c.Table.recoveryCutoff(c.Machine.listing.Containers)
	for id, node := range c.Peers.nodes(now) {
		synced := node.Alive && !node.Unsynced
		if id == c.cfg.ID || !synced {
			continue
		}

		joinedInTime := node.Record != nil && node.Joined <= cutoff
		if joinedInTime && !node.TableLost {
			return true
		}
	}
	return false
}

// recoveryCutoff helps to choose the nodes from which lost cluster state can be recovered: only those that joined by the
// returned time know all jobs. The time is that of the loss, or the start of the oldest container with an unknown job if
// that is earlier. It is in Unix milliseconds.
func (t *Table) recoveryCutoff(containers []action.Container) int64 {
	lostAt := t.loss.At
	if lostAt.IsZero() {
		lostAt = t.cfg.Started
	}

	cutoff := lostAt.UnixMilli()
	for _, container := range containers {
		if t.lacksJobOf(container) {
			// A job's incarnation is its creation time. It stands in if the container has no start time.
			jobCreated := container.Labels.Incarnation
			started := max(jobCreated, container.StartedAt.UnixMilli())
			cutoff = min(cutoff, started)
		}
	}
	return cutoff
}

// lacksJobOf reports whether the table lacks the job of a container, or has only an older incarnation of it.
func (t *Table) lacksJobOf(container action.Container) bool {
	job := t.index.Job(container.Labels.Job)
	return job == nil || job.Incarnation() < container.Labels.Incarnation
}

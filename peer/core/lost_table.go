package core

import (
	"time"

	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A node stops the containers of jobs that the table does not have, since they must have been removed. That does not follow if the table
// was damaged or lost. Such a node keeps its containers until it has the table of a member that was there before, or until a user says
// that it need not. It gossips that meanwhile, so that nodes with empty tables do not reassure each other.

// codeTableLost is the code of the refusal of a job whose volumes may be on another node.
const codeTableLost = "table_lost"

// SetTableLoss records that this node's table was damaged or lost, or with nil that it has been restored.
func (c *Core) SetTableLoss(l *world.TableLoss) { c.loss = l }

// TableLoss returns how this node's table was damaged or lost, or nil if it is intact.
func (c *Core) TableLoss() *world.TableLoss { return c.loss }

// TableIsBack reports whether this node, whose table was lost, has since compared tables with a node that knows what became of its jobs.
// That is a node that has not lost its own table, and that was a member before the loss and before each container of an unknown job.
func (c *Core) TableIsBack(now time.Time) bool {
	if c.loss == nil || !c.listing.Complete() {
		return false
	}
	before := c.cfg.Started.UnixMilli()
	if !c.loss.At.IsZero() {
		before = c.loss.At.UnixMilli()
	}
	for _, h := range c.listing.Containers {
		if c.ofUnknownJob(h) {
			before = min(before, max(h.Labels.Incarnation, h.StartedAt.UnixMilli()))
		}
	}
	for id, n := range c.nodes(now) {
		witness := !n.TableLost && n.Record != nil && n.Joined <= before
		compared := id != c.cfg.ID && n.Alive && !n.Unsynced
		if compared && (witness || c.faults.Bug.TrustsAnyTable()) {
			return true
		}
	}
	return false
}

// ofUnknownJob reports whether the table lacks the job of a container, or has only an older incarnation of it.
func (c *Core) ofUnknownJob(h action.Container) bool {
	j := c.index.Jobs[h.Labels.Job]
	return j == nil || j.Incarnation() < h.Labels.Incarnation
}

// unsureOfVolumes reports whether the table was lost and there are members on other engines, which may have volumes that the table lacks.
func (c *Core) unsureOfVolumes() bool {
	if c.loss == nil {
		return false
	}
	for id, m := range c.index.Members {
		if id != c.cfg.ID && !m.Removed && m.Engine != c.engine {
			return true
		}
	}
	return false
}

// MayBeElsewhere lists the named volumes of slots that this node must not make, since the lost table may have had them on another node.
func (c *Core) MayBeElsewhere(job string, slots []int) []string {
	j := c.index.Jobs[job]
	if j == nil || !c.unsureOfVolumes() {
		return nil
	}
	return c.NewVolumes(bidding.Call{Job: j.Spec, Slots: slots})
}

package core

import (
	"maps"
	"time"

	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// memoryOf returns what auctions have shown about a slot, to be changed. It makes a copy first if a snapshot shares the value.
func (c *Core) memoryOf(k record.SlotKey) *world.Memory {
	c.steady.Forget(k.Job)
	all := index.Own(c.index.Owned, &c.memory)
	m := all[k]
	switch {
	case m == nil:
		all[k] = &world.Memory{}
	case !c.index.Owned[k]:
		next := *m
		if m.Vacancy != nil {
			vacancy := *m.Vacancy
			next.Vacancy = &vacancy
		}
		all[k] = &next
	}
	c.index.Owned[k] = true
	return all[k]
}

// forgetSlots drops this node's state of slots that have left the table, unless their job still has that incarnation or a flow works on
// them.
func (c *Core) forgetSlots() {
	gone := func(k record.SlotKey) bool {
		j := c.index.Jobs[k.Job]
		jobGone := j == nil || j.Incarnation() != k.Incarnation || j.Removed
		return jobGone && !c.worksOn(k) && c.index.Slot(k) == nil
	}
	for k := range c.memory {
		if gone(k) {
			delete(index.Own(c.index.Owned, &c.memory), k)
		}
	}
	maps.DeleteFunc(c.slots, func(k record.SlotKey, _ *slotState) bool { return gone(k) })
}

// ownsAttempt reports whether a, which may be nil, is the record of this node's attempt with that epoch.
func (c *Core) ownsAttempt(a *record.Assignment, epoch uint64) bool {
	return a != nil && a.Owner() == c.cfg.ID && a.Epoch() == epoch
}

// slotState is what a node remembers of a slot for its own use. Unlike a Memory, it is no part of a World.
type slotState struct {
	recordDataAt time.Time          // no action.RecordPin is executed before this time; the last may have failed
	restarts     reconcile.Restarts // starts of an earlier instance on this node
	reclaims     reclaims           // how often this node has reclaimed the slot
	due          dueFor             // since when a scheduled run is due; only for the first slot of a job
	work         *work              // what is being done to the slot's containers; nil if nothing is
	mounted      bool               // this boot has noted on which file systems the slot's data are
}

// stateOf returns this node's private state of a slot, to be changed. It adds an entry if there is none.
func (c *Core) stateOf(k record.SlotKey) *slotState {
	if c.slots[k] == nil {
		c.slots[k] = &slotState{}
	}
	return c.slots[k]
}

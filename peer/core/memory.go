package core

import (
	"maps"
	"time"

	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Memory is what a node remembers about a slot besides its record. Each node has its own, and loses
// it when its process ends.
type Memory struct {
	Vacancy *Vacancy  // nil unless the slot is wanted and nobody serves it
	MoveAt  time.Time // the slot is not moved before this time, since the last try found no taker
	Stay    Stay      // why the slot is not moved
	LetGo   LetGo     // when the owner of the slot was asked to let it go
	// Unanswered is the highest epoch that this node has awarded without getting an answer, or
	// without having the record that the answer spoke of. The next award needs a higher epoch.
	Unanswered uint64
}

// A Vacancy is what a node remembers about a slot that is wanted and that nobody serves.
type Vacancy struct {
	Since    time.Time     // when it was first seen, or when the last auction of this node found no taker
	Patience time.Duration // how long to leave the slot to the nodes that rank higher

	// The auctions of this node that found no taker.
	Tries   int       // how many there were
	Why     string    // why the last one found none
	Sheet   string    // the id of the last one
	RetryAt time.Time // no auction before this time, unless the job changes, or a node so that it may take the slot
	Room    bool      // it can help if a node gets more room
	RoomAt  time.Time // from this time on an auction if a node seems to have room; zero if not only room was lacking
	HeardAt time.Time // no auction before this time at all: the record of a node that has the slot may be on its way

	// What the nodes that rank higher answered.
	AskAt    time.Time // they are not asked before this time
	Asked    int       // how often they were asked
	Asking   bool      // they are being asked now
	TakeOver bool      // none of them said that it takes care of the slot
	Silent   time.Time // since when TakeOver is true; zero if it is false
}

// A Stay says why a slot that should be moved or replaced is still where it is: its last auction
// found no taker. Only the coordinator of the job has it.
type Stay struct {
	epoch uint64 // of the copy that stays
	hash  string // the template hash of the job at that auction
	why   string // why no node took the slot
	tries int    // how many auctions in a row found no taker
	soon  string // what a node that will take the slot has to do first; why is empty then
}

// LetGo says that the owner of a slot was asked to stop its task, so that the slot can be placed anew. Until
// its record says so, or the question may have been lost, the slot counts as being moved.
type LetGo struct {
	epoch uint64
	until time.Time
}

// memoryOf returns what is remembered of a slot, to be changed.
func (c *Core) memoryOf(k record.SlotKey) *Memory {
	all := index.Own(c.index.Owned, &c.memory)
	switch m := all[k]; {
	case m == nil:
		all[k] = &Memory{}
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

// forgetSlots forgets slots that have left the table, unless their job still has that incarnation or a flow works on them.
func (c *Core) forgetSlots() {
	gone := func(k record.SlotKey) bool {
		j := c.index.Jobs[k.Job]
		return !c.worksOn(k) && c.index.Slot(k) == nil && (j == nil || j.Incarnation() != k.Incarnation || j.Removed)
	}
	for k := range c.memory {
		if gone(k) {
			delete(index.Own(c.index.Owned, &c.memory), k)
		}
	}
	maps.DeleteFunc(c.slots, func(k record.SlotKey, _ *slotState) bool { return gone(k) })
}

// memory returns what is remembered of a slot, to be read.
func (w *World) memory(k record.SlotKey) Memory {
	if m := w.Memory[k]; m != nil {
		return *m
	}
	return Memory{}
}

// vacancy returns what is remembered of an unserved slot, or nil.
func (w *World) vacancy(k record.SlotKey) *Vacancy {
	if m := w.Memory[k]; m != nil {
		return m.Vacancy
	}
	return nil
}

// Sheet returns the id of the last auction of an unserved slot that found no taker, or "".
func (w *World) Sheet(k record.SlotKey) string {
	if v := w.vacancy(k); v != nil {
		return v.Sheet
	}
	return ""
}

// Observe returns how the vacancies in w.Memory have to change: those of slots that are wanted and unserved, and nil for
// slots that are not any more. Random returns numbers in [0,1).
func Observe(w *World, random func() float64) map[record.SlotKey]*Vacancy {
	vacant, changed := map[record.SlotKey]bool{}, map[record.SlotKey]*Vacancy{}
	for _, j := range w.Jobs {
		for i := range w.Wanted(j) {
			k := j.Slot(i)
			if w.Condition(j, k) != Unserved {
				continue
			}
			vacant[k] = true
			before := w.vacancy(k)
			if before == nil {
				changed[k] = &Vacancy{Since: w.Now, Patience: patienceMin + time.Duration(random()*float64(patienceVar))}
			} else if before.TakeOver == before.Silent.IsZero() {
				next := *before
				if next.Silent = (time.Time{}); next.TakeOver {
					next.Silent = w.Now
				}
				changed[k] = &next
			}
		}
	}
	for k, m := range w.Memory {
		if m.Vacancy != nil && !vacant[k] {
			changed[k] = nil
		}
	}
	return changed
}

// slotState is what a node remembers of a slot for its own use. Unlike a Memory, it is no part of a World.
type slotState struct {
	keepAt  time.Time // no Keep before this time, since the last one may have failed
	again   Again     // starts of an earlier instance on this node
	retakes retakes   // how often this node has reclaimed the slot
	due     dueFor    // since when a scheduled run is due; only for the first slot of a job
	work    *work     // what is being done to the slot's containers; nil if nothing is
	mounted bool      // this boot has noted on which file systems the slot's data are
}

// stateOf returns the state of a slot, to be changed.
func (c *Core) stateOf(k record.SlotKey) *slotState {
	if c.slots[k] == nil {
		c.slots[k] = &slotState{}
	}
	return c.slots[k]
}

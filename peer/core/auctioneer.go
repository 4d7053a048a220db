package core

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/plan"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Auctioneer is this node as the coordinator of jobs. It runs the scheduler, makes the lots of auctions, and owns what they have shown:
// which slots wait, why, and when to try again.
type Auctioneer struct {
	*basis
	table *Table
	phase *Phase
	flows *flowSet
	peers *Peers
	view  viewFunc

	memory    map[record.SlotKey]*world.Memory // what auctions have shown about each slot; shared with Worlds until it is written
	auctions  map[string]bool                  // jobs with an auction of this node under way; shared like memory
	waiting   waiting                          // the tasks that wait for a node
	empty     emptyNodes                       // the nodes that have no tasks
	steady    plan.Steady                      // the jobs that a tick need not examine
	rankCache world.RankCache                  // the order in which nodes coordinate each job
}

// plan notes which slots are vacant, and returns the actions of the scheduler. It examines only the jobs that are not steady.
func (au *Auctioneer) plan(w *world.World) []action.Action {
	au.rankCache.Begin(w.Nodes)
	w.RankCache = &au.rankCache

	all := w.Jobs
	defer func() { w.Jobs = all }()
	w.Jobs = au.steady.Unsteady(w)

	// Each of these steps may copy the memory on write, so w has to get it anew.
	for k, v := range plan.Observe(w, au.cfg.Random) {
		au.memoryOf(k).Vacancy = v
	}

	w.Memory = au.memory

	queue := au.noteQueue(w)
	au.noteRoom(w, queue)
	w.Memory = au.memory

	actions := au.inQueueOrder(w, queue, plan.Plan(w))
	w.Memory = au.memory
	return actions
}

// memoryOf returns what auctions have shown about a slot, to be changed. It makes a copy first if a snapshot shares the value.
func (au *Auctioneer) memoryOf(k record.SlotKey) *world.Memory {
	au.steady.Forget(k.Job)
	all := index.Own(au.index.Owned, &au.memory)
	m := all[k]
	switch {
	case m == nil:
		all[k] = &world.Memory{}
	case !au.index.Owned[k]:
		next := *m
		if m.Vacancy != nil {
			vacancy := *m.Vacancy
			next.Vacancy = &vacancy
		}
		all[k] = &next
	}

	au.index.Owned[k] = true
	return all[k]
}

// endPauses lets slot k be auctioned again at once.
func (au *Auctioneer) endPauses(k record.SlotKey) {
	if au.memory[k] == nil {
		return
	}

	m := au.memoryOf(k)
	m.MoveAt, m.Stay = time.Time{}, world.Stay{}
	if m.Vacancy != nil {
		m.Vacancy.RetryAt = time.Time{}
	}
}

// examineAgain has the next tick examine the job of e, if e is the record of a slot.
func (au *Auctioneer) examineAgain(e Entry) {
	if e.Slot != nil {
		au.steady.Forget(e.Slot.Key.Job)
	}
}

// noteJobChange ends the pauses of a job's slots if a node may take them now, although none took them before.
func (au *Auctioneer) noteJobChange(old, next *record.Job) {
	if next.Version() == old.Version() && next.Hash == old.Hash && next.Spec.SamePlacement(old.Spec) {
		return
	}

	for i := range au.index.PossibleSlots(old) {
		au.endPauses(next.Slot(i))
	}
}

// forgetMemory drops the memory of the slots that are gone.
func (au *Auctioneer) forgetMemory(gone func(record.SlotKey) bool) {
	for k := range au.memory {
		if gone(k) {
			delete(index.Own(au.index.Owned, &au.memory), k)
		}
	}
}

// waitingJobs returns the sorted names of the jobs that had unserved slots at the last tick.
func (au *Auctioneer) waitingJobs() []string { return au.waiting.jobs }

// wasUncontested reports whether, at the last tick, the named job competed with no other waiter for this node's capacity.
func (au *Auctioneer) wasUncontested(job string) bool {
	return au.waiting.queue != nil && au.waiting.queue.IsUncontested(job, au.cfg.ID)
}

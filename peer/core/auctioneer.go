package core

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/plan"
	"github.com/exitae337/orchestergo/peer/core/rebalance"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Auctioneer is the part of a node that coordinates jobs. It runs the scheduler, prepares auctions, and remembers their
// results: which slots are waiting, why, and when to retry them.
type Auctioneer struct {
	*basis
	table   *Table
	phase   *Phase
	flows   *flowSet
	peers   *Peers
	volumes *volumes.Planner
	view    viewFunc

	memory    map[record.SlotKey]*world.SlotMemory // what auctions have shown about each slot; shared with Worlds until it is written
	auctions  map[string]bool                      // jobs with an auction of this node in progress; shared like memory
	waiting   waiting                              // the tasks that wait for a node
	empty     emptyNodes                           // the nodes that have no tasks
	mover     rebalance.Mover                      // decides the automatic moves
	steady    plan.Steady                          // the jobs that a tick need not examine
	rankCache world.RankCache                      // the order in which nodes coordinate each job

	searches map[record.SlotKey]*slotSearch // by the first slot of the auction that they precede
}

// plan updates the vacant slots and the queue of waiting tasks, runs the scheduler, and returns its actions in queue
// order. It sets w.Jobs to the jobs that may need scheduling.
func (au *Auctioneer) plan(w *world.World) []action.Action {
	au.rankCache.Begin()
	w.RankCache = &au.rankCache

	w.Jobs = au.steady.JobsToPlan(w)
	au.checkSkippedJobs(w)

	// The memory map is copy-on-write, so w.Memory must be refreshed after each of the following steps.
	for key, vacancy := range plan.VacancyUpdates(w, au.cfg.Random) {
		au.writableMemory(key).Vacancy = vacancy
	}
	w.Memory = au.memory

	queue := au.updateQueue(w)
	au.retryOnFreedCapacity(w, queue)
	w.Memory = au.memory

	au.runMover(w, queue)
	w.Memory = au.memory

	actions := au.inQueueOrder(w, queue, plan.Plan(w))
	au.dropEmptyMemory()
	w.Memory = au.memory
	return actions
}

// checkSkippedJobs tells the simulator if planning all jobs would give another result.
func (au *Auctioneer) checkSkippedJobs(w *world.World) {
	if au.cfg.Mismatch == nil {
		return
	}
	if work := plan.Missed(w); work != "" {
		au.cfg.Mismatch("scheduler: " + work)
	}
}

// dropEmptyMemory deletes the entries that have become empty, because every tick scans the memory.
func (au *Auctioneer) dropEmptyMemory() {
	var inUse []record.SlotKey
	for key, memory := range au.memory {
		if *memory != (world.SlotMemory{}) {
			inUse = append(inUse, key)
		}
	}
	if len(inUse) == len(au.memory) {
		return
	}

	// A map never shrinks, so the remaining entries move to a new one.
	remaining := make(map[record.SlotKey]*world.SlotMemory, len(inUse))
	for _, key := range inUse {
		remaining[key] = au.memory[key]
	}
	au.memory = remaining
}

// writableMemory returns the scheduling state of a task for modification, creating it if necessary. State that a snapshot
// may share is copied first. The next tick examines the task's job again.
func (au *Auctioneer) writableMemory(key record.SlotKey) *world.SlotMemory {
	au.steady.Examine(key.Job)

	bySlot := index.Writable(au.index.Owned, &au.memory)
	sharedWithSnapshot := !au.index.Owned[key]
	if bySlot[key] == nil {
		bySlot[key] = &world.SlotMemory{}
	} else if sharedWithSnapshot {
		bySlot[key] = cloneSlotMemory(bySlot[key])
	}

	au.index.Owned[key] = true
	return bySlot[key]
}

func cloneSlotMemory(memory *world.SlotMemory) *world.SlotMemory {
	clone := *memory
	if memory.Vacancy != nil {
		vacancy := *memory.Vacancy
		clone.Vacancy = &vacancy
	}
	return &clone
}

// clearBackoff clears the slot's backoff, so that it can be auctioned again immediately.
func (au *Auctioneer) clearBackoff(key record.SlotKey) {
	if au.memory[key] == nil {
		return
	}

	memory := au.writableMemory(key)
	memory.MoveRetryAt = time.Time{}
	memory.BlockedMove = world.BlockedMove{}
	if memory.Vacancy != nil {
		memory.Vacancy.RetryAt = time.Time{}
	}
}

// noteJobChange clears the backoff of a job's slots when its version, template or placement changes. Nodes that refused
// the old version may accept the new one.
func (au *Auctioneer) noteJobChange(old, next *record.Job) {
	if next.Version() == old.Version() && next.Hash == old.Hash && next.Spec.SamePlacement(old.Spec) {
		return
	}

	for i := range au.index.PossibleSlots(old) {
		au.clearBackoff(next.Slot(i))
	}
}

// forgetMemory drops the scheduler's state for the slots that match the predicate.
func (au *Auctioneer) forgetMemory(gone func(record.SlotKey) bool) {
	deleteSlots(au.searches, gone)
	for key := range au.memory {
		if gone(key) {
			delete(index.Writable(au.index.Owned, &au.memory), key)
		}
	}
}

// waitingJobs returns the sorted names of the jobs that had unserved slots at the last tick.
func (au *Auctioneer) waitingJobs() []string { return au.waiting.jobs }

// wasUncontested reports whether, at the last tick, no other waiting job competed with the named job for this node's
// capacity.
func (au *Auctioneer) wasUncontested(job string) bool {
	if _, room := au.mover.Room(); room.IsHeldOn(au.cfg.ID) {
		return false
	}
	return au.waiting.queue != nil && au.waiting.queue.IsUncontested(job, au.cfg.ID)
}

package core

// This file ends the backoff of waiting tasks when capacity becomes free.

import (
	"time"

	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// retryOnFreedCapacity ends the backoff of tasks that are waiting to be placed or moved, if a node may be able to accept
// them now.
func (au *Auctioneer) retryOnFreedCapacity(w *world.World, queue *capacity.Queue) {
	improved := au.trackImprovedNodes(w)
	cache := capacityCache{}
	for key, memory := range au.memory {
		job := au.index.Job(key.Job)
		if job == nil {
			continue
		}

		vacancy := memory.Vacancy
		if vacancy == nil || !w.Now.Before(vacancy.RetryAt) {
			// No placement is backing off, but a move may be.
			if w.Now.Before(memory.MoveRetryAt) && anyMayAccept(w, improved, job, key) {
				au.endBackoff(key, w.Now)
			}
			continue
		}

		if queue.Blocks(key.Job) {
			// A slot that already waits for capacity is retried when its turn comes.
			if !vacancy.WaitsForCapacity && anyMayAccept(w, improved, job, key) {
				au.retryInTurn(key, w.Now)
			}
			continue
		}

		if anyMayAccept(w, improved, job, key) {
			au.endBackoff(key, w.Now)
			continue
		}

		// No node has improved, but the last auction may have come too early. After a short delay, retry if a node appears
		// to have capacity.
		if deadlineReached(vacancy.CapacityRetryAt, w.Now) && cache.anyHasCapacity(w, job, key) {
			au.writableMemory(key).Vacancy.RetryAt = w.Now
		}
	}
}

// capacityCache remembers for one tick whether any node has capacity, by job or by slot.
type capacityCache map[string]bool

// anyHasCapacity reports whether any node appears to have capacity for the slot.
func (cache capacityCache) anyHasCapacity(w *world.World, job *record.Job, key record.SlotKey) bool {
	cacheKey := key.Job
	if job.Lifecycle().Global {
		cacheKey = key.String() // only its own node can take the slot
	}

	if _, known := cache[cacheKey]; !known {
		cache[cacheKey] = capacity.Preemption(w).AnyHasCapacity(job, key)
	}
	return cache[cacheKey]
}

// anyMayAccept reports whether a waiting task may now fit on one of the improved nodes: those that have gained capacity
// or otherwise changed since the last tick.
func anyMayAccept(w *world.World, improved map[*world.Node]world.OfferChange, job *record.Job, key record.SlotKey) bool {
	// Extra capacity helps a slot that is moving, or a vacant slot that is waiting for capacity.
	vacancy := w.VacancyOf(key)
	capacityHelps := vacancy == nil || vacancy.WaitsForCapacity

	for node, change := range improved {
		onlyGainedCapacity := change != world.CapabilitiesChanged
		if onlyGainedCapacity && !capacityHelps {
			continue
		}
		if w.MayTake(node, job, key) {
			return true
		}
	}
	return false
}

// endBackoff lets the slot be placed or moved now.
func (au *Auctioneer) endBackoff(key record.SlotKey, now time.Time) {
	memory := au.writableMemory(key)
	memory.MoveRetryAt = now
	if memory.Vacancy != nil && now.Before(memory.Vacancy.RetryAt) {
		memory.Vacancy.RetryAt = now
	}
}

// retryInTurn marks a vacant slot as waiting for capacity, so that [noteSeat] retries it when its turn in the queue comes.
func (au *Auctioneer) retryInTurn(key record.SlotKey, now time.Time) {
	memory := au.writableMemory(key)
	memory.MoveRetryAt = now
	memory.Vacancy.WaitsForCapacity = true
}

// trackImprovedNodes returns the nodes that may accept more tasks than at the last tick, and how each has changed. It
// remembers every node's state for the next call.
func (au *Auctioneer) trackImprovedNodes(w *world.World) map[*world.Node]world.OfferChange {
	improved := map[*world.Node]world.OfferChange{}
	for id, node := range w.Nodes {
		contact := au.peers.contact(id)
		if !node.Alive {
			contact.Offer = nil
			continue
		}
		next := &world.Offer{TakesTasks: node.TakesTasks(), Free: node.Free, Drivers: node.Drivers, Record: node.Record}
		if change := contact.Offer.Change(next); change != world.NoBetter {
			improved[node] = change
		}
		contact.Offer = next
	}
	return improved
}

// waitsForCapacity reports whether freed capacity could get the slot placed. This is true if a node refused for lack of
// capacity, or if there are no refusals, since nodes that were not asked may accept it.
func waitsForCapacity(unplaced bidding.UnplacedSlot) bool {
	for _, response := range unplaced.Refusals {
		if response.Refusal.Retry == bidding.RetryCapacity {
			return true
		}
	}
	return len(unplaced.Refusals) == 0
}

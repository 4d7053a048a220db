package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// capacityRetry is the retry interval for a slot that found no capacity, while gossip shows a node with enough.
const capacityRetry = 5 * time.Second

// propagationTime is how long a record may take to reach all nodes, allowing for one or two syncs.
const propagationTime = 5 * time.Second

// EndAuction records the result of an auction started by [Auctioneer.BeginAuction], and schedules retries for the unplaced slots. If
// tasks must stop before their slots can move, it returns a flow that asks their nodes to stop them. Otherwise it returns nil.
func (au *Auctioneer) EndAuction(a action.Auction, lotID string, result bidding.Result, now time.Time) *flow.Flow {
	releases := au.releases(a, result)
	delete(index.Own(au.index.Owned, &au.auctions), a.Job)
	j := au.index.Jobs[a.Job]
	slotKey := func(i int) record.SlotKey { return record.SlotKey{Job: a.Job, Incarnation: a.Incarnation, Slot: i} }

	// An unanswered award may have been accepted, so its epoch must not be used again.
	unanswered := map[int]bool{}
	for _, u := range result.Unanswered {
		m := au.memoryOf(slotKey(u.Slot))
		m.Unanswered, unanswered[u.Slot] = max(m.Unanswered, u.Epoch), true
	}

	// The same applies to an accepted award whose record is missing here: the node may have failed and lost it.
	for _, placed := range result.Placed {
		if a := au.index.Slot(slotKey(placed.Slot)); a == nil || a.Epoch() < placed.Epoch {
			m := au.memoryOf(slotKey(placed.Slot))
			m.Unanswered = max(m.Unanswered, placed.Epoch)
		}
	}

	switch {
	case a.To != "":
		au.endRebalancing(a, result, now)
		return nil
	case a.Spare:
		au.pauseSpares(a, now)
		return nil
	}

	for _, unplaced := range result.Unplaced {
		if j.Lifecycle().Global {
			unplaced = ownNodeRefusals(unplaced)
		}

		m := au.memoryOf(slotKey(unplaced.Slot))
		if a.Move {
			au.noteFailedMove(slotKey(unplaced.Slot), m, unplaced, now)
		} else if m.Vacancy != nil { // nil if the slot is served by now
			mayBeTaken := unanswered[unplaced.Slot] && j != nil && j.Spec.Frozen() || unplaced.Refused(bidding.CodeRival)
			scheduleRetry(m.Vacancy, unplaced, lotID, mayBeTaken, au.cfg.Random(), now)
			if au.cfg.Retried != nil {
				au.cfg.Retried(a.Job)
			}
		}
	}

	au.noteExpectedCapacity(j, result.Unplaced, now)
	if len(releases) == 0 {
		return nil
	}

	return au.flows.add(func(f *flow.Flow) {
		for _, r := range releases {
			au.askRelease(f, r)
		}
	})
}

// sparePause is the least time between two auctions of a spare for one slot.
const sparePause = 2 * time.Second

// pauseSpares delays the next auction of spare instances for the given auction's slots. A spare that found no node is neither counted
// as a failed move nor queued, because gossip decides within seconds whether the unresponsive node is dead.
func (au *Auctioneer) pauseSpares(a action.Auction, now time.Time) {
	for _, i := range a.Slots {
		au.memoryOf(record.SlotKey{Job: a.Job, Incarnation: a.Incarnation, Slot: i}).SpareAt = now.Add(sparePause)
	}
}

// scheduleRetry records in a slot's vacancy that an auction found no node, and sets the time of the next auction. If mayBeTaken is set,
// another node may have accepted the slot, so the retry also waits for that record to arrive. The jitter is a random number in [0,1).
func scheduleRetry(
	vacancy *world.Vacancy, unplaced bidding.UnplacedSlot, auctionID string, mayBeTaken bool, jitter float64, now time.Time,
) {
	vacancy.Tries++
	vacancy.RetryAt = now.Add(bidding.Backoff(vacancy.Tries, jitter))
	vacancy.Why = unplaced.Why
	vacancy.RoomComes = false
	vacancy.AuctionID = auctionID
	vacancy.StepIn = false

	// Shorten the backoff if a refusal is expected to end sooner.
	if wait, ok := shortestTemporaryRefusal(unplaced); ok && now.Add(wait).Before(vacancy.RetryAt) {
		vacancy.RetryAt = now.Add(wait)
	}

	if soon := now.Add(dataPause); awaitsFill(unplaced) && soon.Before(vacancy.RetryAt) {
		vacancy.RetryAt = soon
	}
	if soon := now.Add(preparedFor / 2); unplaced.Refused(bidding.CodeNotPrepared) && soon.Before(vacancy.RetryAt) {
		vacancy.RetryAt = soon // the node is retrying the pull, and a successful pull expires after preparedFor
	}

	vacancy.WaitsForRoom = waitsForCapacity(unplaced)
	vacancy.RoomAt = time.Time{}
	vacancy.HeardAt = time.Time{}
	if lacksCapacity(unplaced) || unplaced.Refused(bidding.CodeRoomKept) { // gossip does not show when a reservation ends
		vacancy.RoomAt = now.Add(capacityRetry)
	}
	if mayBeTaken {
		vacancy.HeardAt = now.Add(propagationTime)
	}
	vacancy.Since = now // a node that has stepped in now leaves the slot to the coordinator for a while
}

// shortestTemporaryRefusal returns the shortest wait among the temporary refusals of a slot: the node is backing off after a failure, is
// pulling the image, or has just joined. It returns false if there is no such refusal.
func shortestTemporaryRefusal(unplaced bidding.UnplacedSlot) (shortest time.Duration, found bool) {
	for _, r := range unplaced.Refusals {
		after := time.Duration(r.Refusal.After)
		temporary := slices.Contains([]string{bidding.CodeExcluded, bidding.CodePreparing, codeNotSynced}, r.Refusal.Code)
		if temporary && after > 0 && (!found || after < shortest) {
			shortest, found = after, true
		}
	}
	return shortest, found
}

// awaitsFill reports whether a node refused the slot because its volume is still waiting to be filled, as during a restore. No record
// has to change when that finishes, so the caller must keep retrying without a growing backoff.
func awaitsFill(unplaced bidding.UnplacedSlot) bool {
	return slices.ContainsFunc(unplaced.Refusals, func(r bidding.NodeRefusal) bool {
		return r.Refusal.Code == bidding.CodeDataLost && r.Refusal.Retry == bidding.RetryAfter
	})
}

// lacksCapacity reports whether the slot is unplaced only because every eligible node lacked capacity. In that case an early retry is
// worthwhile if some node appears to have enough.
func lacksCapacity(unplaced bidding.UnplacedSlot) bool {
	return unplaced.Refused(bidding.CodeNoRoom) && !slices.ContainsFunc(unplaced.Refusals, func(r bidding.NodeRefusal) bool {
		return !slices.Contains([]string{bidding.CodeNoRoom, bidding.CodeNoDriver, codeDraining, codeCordoned}, r.Refusal.Code)
	})
}

// ownNodeRefusals reduces the refusals for a global job's slot to the refusal from the node that the slot belongs to. The other nodes took
// part in the auction only for their own slots.
func ownNodeRefusals(unplaced bidding.UnplacedSlot) bidding.UnplacedSlot {
	unplaced.Refusals = slices.DeleteFunc(slices.Clone(unplaced.Refusals), func(r bidding.NodeRefusal) bool {
		return api.NodeIndex(r.Node) != unplaced.Slot
	})
	if len(unplaced.Refusals) > 0 {
		unplaced.Why = unplaced.Refusals[0].Refusal.Reason
	}
	return unplaced
}

// maxMoveBackoff is the maximum backoff between attempts to move a slot. Freed capacity ends the backoff early.
const maxMoveBackoff = time.Minute

// noteFailedMove records that an auction could not move a slot off its node, and schedules the next try. It does not count as a failed move
// if a node will accept the slot after pulling the image, or after the old instance has stopped.
func (au *Auctioneer) noteFailedMove(k record.SlotKey, memory *world.SlotMemory, unplaced bidding.UnplacedSlot, now time.Time) {
	// Moves start at the third backoff step, which is two to four seconds.
	memory.MoveAt = now.Add(bidding.Backoff(3, au.cfg.Random()))
	a, j := au.index.Slot(k), au.index.Jobs[k.Job]
	if a == nil || j == nil {
		return
	}
	if unplaced.Refused(bidding.CodeAfterStop) {
		memory.Release = world.ReleaseRequest{Epoch: a.Epoch(), Until: memory.MoveAt}
	}

	stay := world.Stay{Epoch: a.Epoch(), Hash: j.Hash}
	isPreparing := func(r bidding.NodeRefusal) bool { return r.Refusal.Code == bidding.CodePreparing }
	if i := slices.IndexFunc(unplaced.Refusals, isPreparing); i >= 0 {
		r := unplaced.Refusals[i]
		memory.MoveAt = now.Add(max(time.Duration(r.Refusal.After), time.Second))
		stay.Soon = au.view(now).NameOf(r.Node) + " " + r.Refusal.Reason
		memory.Stay = stay
	} else if a.State.Live() && !unplaced.Refused(bidding.CodeAfterStop) {
		stay.Why = reason.Join(unplaced.Why, whyNotPreempting(au.view(now), j, a).String())
		stay.Tries = 1
		if memory.Stay.Epoch == stay.Epoch && memory.Stay.Hash == stay.Hash {
			stay.Tries += memory.Stay.Tries
		}
		memory.Stay, memory.MoveAt = stay, now.Add(min(maxMoveBackoff, bidding.Backoff(2+stay.Tries, au.cfg.Random())))
	}
}

// noteFreedCapacity ends the backoff of slots that are waiting to be placed or moved, if a node has gained capacity or otherwise changed so
// that it may accept them. Jobs that are waiting for their turn in the queue are left to [noteSeat]. Only the simulator sets the planted
// bugs.
func (au *Auctioneer) noteFreedCapacity(w *world.World, q *capacity.Queue) {
	if w.Bug == planted.IgnoresFreedRoom {
		return
	}

	improved := au.noteOffers(w)
	fits := map[string]bool{} // caches whether any node has capacity, by job or by slot
	for k, m := range au.memory {
		vacancy, j := m.Vacancy, au.index.Jobs[k.Job]
		backingOff := vacancy != nil && w.Now.Before(vacancy.RetryAt)
		if j == nil || !backingOff && !w.Now.Before(m.MoveAt) {
			continue
		}

		isBlocked := backingOff && q.Blocks(k.Job) && w.Bug != planted.AuctionsByName
		if isBlocked && vacancy.WaitsForRoom {
			continue
		}
		if mayTakeNow(w, improved, j, k) {
			au.wake(k, isBlocked, w.Now)
			continue
		}

		// No node has improved, but the last auction may have come too early. After a short delay, retry if a node appears to have
		// capacity.
		if !backingOff || isBlocked || vacancy.RoomAt.IsZero() || w.Now.Before(vacancy.RoomAt) {
			continue
		}

		cacheKey := k.Job
		if j.Lifecycle().Global {
			cacheKey = k.String() // only its own node can take the slot
		}
		if _, known := fits[cacheKey]; !known {
			fits[cacheKey] = capacity.Preemption(w).AnyHasCapacity(j, k)
		}
		if fits[cacheKey] {
			au.memoryOf(k).Vacancy.RetryAt = w.Now
		}
	}
}

// mayTakeNow reports whether any node that has improved since the last tick may now accept the slot. For a vacant slot, extra capacity
// counts only if the slot is waiting for capacity.
func mayTakeNow(w *world.World, improved map[*world.Node]world.OfferChange, j *record.Job, k record.SlotKey) bool {
	vacancy := w.VacancyOf(k)
	for n, change := range improved {
		if (change == world.OtherOffer || vacancy == nil || vacancy.WaitsForRoom) && w.MayTake(n, j, k) {
			return true
		}
	}
	return false
}

// wake ends a slot's backoff. If the queue blocks the slot, it is instead marked as waiting for capacity, so that it is retried when
// its turn comes.
func (au *Auctioneer) wake(k record.SlotKey, isBlocked bool, now time.Time) {
	m := au.memoryOf(k)
	m.MoveAt = now
	switch {
	case isBlocked:
		m.Vacancy.WaitsForRoom = true
	case m.Vacancy != nil && now.Before(m.Vacancy.RetryAt):
		m.Vacancy.RetryAt = now
	}
}

// noteOffers records each node's availability, free capacity, drivers and member record. It returns the nodes that may accept more
// tasks than at the last tick.
func (au *Auctioneer) noteOffers(w *world.World) map[*world.Node]world.OfferChange {
	improved := map[*world.Node]world.OfferChange{}
	for id, n := range w.Nodes {
		contact := au.peers.contact(id)
		if !n.Alive {
			contact.Offer = nil
			continue
		}
		next := &world.Offer{Open: n.TakesTasks(), Free: n.Free, Drivers: n.Drivers, Record: n.Record}
		if change := contact.Offer.Change(next); change != world.NoBetter {
			improved[n] = change
		}
		contact.Offer = next
	}
	return improved
}

// waitsForCapacity reports whether freed capacity could get the slot placed. This is true if a node refused for lack of capacity, or if
// there are no refusals, since nodes that were not asked may accept it.
func waitsForCapacity(unplaced bidding.UnplacedSlot) bool {
	return len(unplaced.Refusals) == 0 || slices.ContainsFunc(unplaced.Refusals, func(r bidding.NodeRefusal) bool {
		return r.Refusal.Retry == bidding.RetryCapacity
	})
}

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

// roomPause is the pause between auctions of a slot that found no room, while some node's gossip says that it has room.
const roomPause = 5 * time.Second

// spreadTime is how long a record may take to reach all nodes, with a comparison of tables or two.
const spreadTime = 5 * time.Second

// EndAuction notes the result of an auction that [Auctioneer.BeginAuction] began, and sets when to try again for slots that it did not
// place. ID is that of the lot. It returns a flow that asks owners to release slots whose tasks have to stop before they move, or nil if
// there are none.
func (au *Auctioneer) EndAuction(a action.Auction, id string, result bidding.Result, now time.Time) *flow.Flow {
	releases := au.releases(a, result)
	delete(index.Own(au.index.Owned, &au.auctions), a.Job)
	j := au.index.Jobs[a.Job]
	slot := func(i int) record.SlotKey { return record.SlotKey{Job: a.Job, Incarnation: a.Incarnation, Slot: i} }

	silent := map[int]bool{}
	for _, u := range result.Unanswered {
		m := au.memoryOf(slot(u.Slot))
		m.Unanswered, silent[u.Slot] = max(m.Unanswered, u.Epoch), true
	}

	for _, placed := range result.Placed { // the node that accepted may have failed since, and its record with it
		if a := au.index.Slot(slot(placed.Slot)); a == nil || a.Epoch() < placed.Epoch {
			m := au.memoryOf(slot(placed.Slot))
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

	for _, left := range result.Unplaced {
		if j.Lifecycle().Global {
			left = ofOwnNode(left)
		}

		m := au.memoryOf(slot(left.Slot))
		if a.Move {
			au.noteStay(slot(left.Slot), m, left, now)
		} else if m.Vacancy != nil { // nil if the slot is served by now
			mayBeTaken := silent[left.Slot] && j != nil && j.Spec.Frozen() || left.Refused(bidding.CodeRival)
			scheduleRetry(m.Vacancy, left, id, mayBeTaken, au.cfg.Random(), now)
			if au.cfg.Retried != nil {
				au.cfg.Retried(a.Job)
			}
		}
	}

	au.noteComingRoom(j, result.Unplaced, now)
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

// pauseSpares puts off the next spares for the slots of an auction. One that found no node is no failed move, and waits in no queue: Serf's
// verdict is only seconds away.
func (au *Auctioneer) pauseSpares(a action.Auction, now time.Time) {
	for _, i := range a.Slots {
		au.memoryOf(record.SlotKey{Job: a.Job, Incarnation: a.Incarnation, Slot: i}).SpareAt = now.Add(sparePause)
	}
}

// scheduleRetry notes in v that an auction has found no node for a slot, and sets when to hold the next one. MayBeTaken says that another
// node may have the slot, and that its record may be on its way. Random is in [0,1).
func scheduleRetry(v *world.Vacancy, left bidding.UnplacedSlot, auction string, mayBeTaken bool, random float64, now time.Time) {
	v.Tries++
	v.RetryAt = now.Add(bidding.Backoff(v.Tries, random))
	v.Why = left.Why
	v.RoomComes = false
	v.AuctionID = auction
	v.StepIn = false
	if back, some := shortestTemporaryRefusal(left); some && now.Add(back).Before(v.RetryAt) {
		v.RetryAt = now.Add(back)
	}

	if soon := now.Add(dataPause); awaitsFill(left) && soon.Before(v.RetryAt) {
		v.RetryAt = soon
	}
	if soon := now.Add(preparedFor / 2); left.Refused(bidding.CodeNotPrepared) && soon.Before(v.RetryAt) {
		v.RetryAt = soon // the node is fetching the image again, and it counts as present only for a while
	}

	v.WaitsForRoom = waitsForRoom(left)
	v.RoomAt = time.Time{}
	v.HeardAt = time.Time{}
	if lacksRoom(left) || left.Refused(bidding.CodeRoomKept) { // no gossip says when a node ceases to keep room
		v.RoomAt = now.Add(roomPause)
	}
	if mayBeTaken {
		v.HeardAt = now.Add(spreadTime)
	}
	v.Since = now // a node that has stepped in now leaves the slot to the coordinator for a while
}

// shortestTemporaryRefusal returns the shortest wait among the temporary refusals of a slot: the node is backing off after a failure, is
// pulling the image, or has just joined. It returns false if there is no such refusal.
func shortestTemporaryRefusal(left bidding.UnplacedSlot) (least time.Duration, some bool) {
	for _, r := range left.Refusals {
		after := time.Duration(r.Refusal.After)
		passes := slices.Contains([]string{bidding.CodeExcluded, bidding.CodePreparing, codeNotSynced}, r.Refusal.Code)
		if passes && after > 0 && (!some || after < least) {
			least, some = after, true
		}
	}
	return least, some
}

// awaitsFill reports whether a node refuses the slot until its volume is filled. No record need say when that is, so the pause between
// auctions must not grow with the length of a restore.
func awaitsFill(left bidding.UnplacedSlot) bool {
	return slices.ContainsFunc(left.Refusals, func(r bidding.NodeRefusal) bool {
		return r.Refusal.Code == bidding.CodeDataLost && r.Refusal.Retry == bidding.RetryAfter
	})
}

// lacksRoom reports whether the nodes that could take the slot all lack room for it. If some node still seems to have room, another try
// soon is worthwhile.
func lacksRoom(left bidding.UnplacedSlot) bool {
	return left.Refused(bidding.CodeNoRoom) && !slices.ContainsFunc(left.Refusals, func(r bidding.NodeRefusal) bool {
		return !slices.Contains([]string{bidding.CodeNoRoom, bidding.CodeNoDriver, codeDraining, codeCordoned}, r.Refusal.Code)
	})
}

// ofOwnNode returns left, an unplaced slot of a global job, with only the refusal of the node that the slot belongs to. The other nodes
// were asked for their own slots.
func ofOwnNode(left bidding.UnplacedSlot) bidding.UnplacedSlot {
	left.Refusals = slices.DeleteFunc(slices.Clone(left.Refusals), func(r bidding.NodeRefusal) bool {
		return api.NodeIndex(r.Node) != left.Slot
	})
	if len(left.Refusals) > 0 {
		left.Why = left.Refusals[0].Refusal.Reason
	}
	return left
}

// stayPause is the longest pause between two tries to move a slot, unless there is more room.
const stayPause = time.Minute

// noteStay notes in m that an auction could not move slot k from its node, and puts off the next try. If a node will take the slot once
// it has fetched the image, or once the old instance has stopped, that does not count as a failed move.
func (au *Auctioneer) noteStay(k record.SlotKey, m *world.Memory, left bidding.UnplacedSlot, now time.Time) {
	m.MoveAt = now.Add(bidding.Backoff(3, au.cfg.Random()))
	a, j := au.index.Slot(k), au.index.Jobs[k.Job]
	if a == nil || j == nil {
		return
	}
	if left.Refused(bidding.CodeAfterStop) {
		m.Release = world.ReleaseRequest{Epoch: a.Epoch(), Until: m.MoveAt}
	}

	s := world.Stay{Epoch: a.Epoch(), Hash: j.Hash}
	isPreparing := func(r bidding.NodeRefusal) bool { return r.Refusal.Code == bidding.CodePreparing }
	if i := slices.IndexFunc(left.Refusals, isPreparing); i >= 0 {
		r := left.Refusals[i]
		m.MoveAt = now.Add(max(time.Duration(r.Refusal.After), time.Second))
		s.Soon = au.view(now).NameOf(r.Node) + " " + r.Refusal.Reason
		m.Stay = s
	} else if a.State.Live() && !left.Refused(bidding.CodeAfterStop) {
		s.Why = reason.Join(left.Why, whyNotPreempting(au.view(now), j, a).String())
		s.Tries = 1
		if m.Stay.Epoch == s.Epoch && m.Stay.Hash == s.Hash {
			s.Tries += m.Stay.Tries
		}
		m.Stay, m.MoveAt = s, now.Add(min(stayPause, bidding.Backoff(2+s.Tries, au.cfg.Random())))
	}
}

// noteRoom ends the backoff of unplaced or unmoved slots that a node may take now, since it has more room or has changed otherwise. It
// also has unserved slots tried again soon if some node still has room, since the last auction may have come too early. A job that the
// queue blocks is not woken: [noteSeat] does that when its turn comes.
func (au *Auctioneer) noteRoom(w *world.World, q *capacity.Queue) {
	if w.Bug == planted.IgnoresFreedRoom {
		return
	}

	better := au.noteOffers(w)
	fits := map[string]bool{} // by job, or by slot
	for k, m := range au.memory {
		v, j := m.Vacancy, au.index.Jobs[k.Job]
		waits := v != nil && w.Now.Before(v.RetryAt)
		if j == nil || !waits && !w.Now.Before(m.MoveAt) {
			continue
		}

		isBlocked := waits && q.Blocks(k.Job) && w.Bug != planted.AuctionsByName
		if isBlocked && v.WaitsForRoom {
			continue
		}
		if mayTakeNow(w, better, j, k) {
			au.wake(k, isBlocked, w.Now)
			continue
		}
		if !waits || isBlocked || v.RoomAt.IsZero() || w.Now.Before(v.RoomAt) {
			continue
		}

		cacheKey := k.Job
		if j.Lifecycle().Global {
			cacheKey = k.String() // only its own node can take the slot
		}
		if _, known := fits[cacheKey]; !known {
			fits[cacheKey] = capacity.Preemption(w).AnyHasRoom(j, k)
		}
		if fits[cacheKey] {
			au.memoryOf(k).Vacancy.RetryAt = w.Now
		}
	}
}

// mayTakeNow reports whether one of the nodes whose offers have become better may take slot k of j because of that.
func mayTakeNow(w *world.World, better map[*world.Node]world.OfferChange, j *record.Job, k record.SlotKey) bool {
	v := w.VacancyOf(k)
	for n, what := range better {
		if (what == world.OtherOffer || v == nil || v.WaitsForRoom) && w.MayTake(n, j, k) {
			return true
		}
	}
	return false
}

// wake ends the pauses of slot k. If the queue blocks it, it goes on waiting, but now only for its turn.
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

// noteOffers remembers what each node offers, and returns the nodes that may take more than at the last tick.
func (au *Auctioneer) noteOffers(w *world.World) map[*world.Node]world.OfferChange {
	better := map[*world.Node]world.OfferChange{}
	for id, n := range w.Nodes {
		known := au.peers.contact(id)
		if !n.Alive {
			known.Offer = nil
			continue
		}
		next := &world.Offer{Open: n.TakesTasks(), Free: n.Free, Drivers: n.Drivers, Record: n.Record}
		if what := known.Offer.Change(next); what != world.NoBetter {
			better[n] = what
		}
		known.Offer = next
	}
	return better
}

// waitsForRoom reports whether some node may take the slot once it has more room. Nodes that were not asked may.
func waitsForRoom(left bidding.UnplacedSlot) bool {
	return len(left.Refusals) == 0 || slices.ContainsFunc(left.Refusals, func(r bidding.NodeRefusal) bool {
		return r.Refusal.Retry == bidding.RetryCapacity
	})
}

package index

import (
	"iter"
	"maps"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Slot returns a slot's assignment, or nil. For a slot of an earlier batch run, it returns the final assignment from the run history.
func (x *Index) Slot(k record.SlotKey) *record.Assignment {
	if a := x.Slots[k.Job][k]; a != nil || len(x.Runs) == 0 {
		return a
	}
	return x.slotInRunHistory(k)
}

// ChangedAt returns when this node last saw the slot's assignment change. If it has seen no change, it returns the agent's start time.
func (x *Index) ChangedAt(k record.SlotKey) time.Time {
	if a := x.Slot(k); a != nil && !a.SeenAt.IsZero() {
		return a.SeenAt
	}
	return x.started
}

// PossibleSlots yields the index of every slot that the job may have. A global job has one slot per known member, in no fixed order.
func (x *Index) PossibleSlots(j *record.Job) iter.Seq[int] {
	return func(yield func(int) bool) {
		if !j.Lifecycle().Global {
			for i := range j.Spec.Replicas {
				if !yield(i) {
					return
				}
			}
			return
		}
		for id := range x.Members {
			if !yield(api.NodeIndex(id)) {
				return
			}
		}
	}
}

// Pin returns the pin with that key, even if it is removed, or nil.
func (x *Index) Pin(k record.PinKey) *record.Pin { return x.Pins[k] }

// AnonymousSet returns the record of a slot's anonymous volumes, even if it is removed, or nil.
func (x *Index) AnonymousSet(k record.PinKey) *record.AnonymousSet { return x.Anonymous[k] }

// applySlot indexes an assignment record, and reports whether it is newer than the known one. An unreadable record is indexed as a
// placeholder, and the decoding error is returned too.
func (x *Index) applySlot(r gossip.Record, receivedAt time.Time) (changed bool, err error) {
	k, err := record.ParseSlotKey(r.Key)
	isNew := err == nil && record.Supersedes(r.Stamp, x.Slots[k.Job][k])
	if !isNew {
		return false, nil
	}
	a, err := record.SlotKind.Read(r)
	a.SeenAt = receivedAt
	x.setSlot(k, a)
	return true, err
}

// setSlot replaces a slot's assignment, or deletes it if given nil. It keeps Mine, Displaced and Reserved up to date.
func (x *Index) setSlot(k record.SlotKey, a *record.Assignment) {
	old := x.Slots[k.Job][k]
	if a == nil {
		delete(x.Mine, k)
		x.reserve(old, -1)
		delete(x.slotsOf(k.Job), k)
		if len(x.Slots[k.Job]) == 0 {
			delete(x.Slots, k.Job)
		}
		return
	}

	x.noteDisplaced(old, a)
	x.reserve(old, -1)
	x.reserve(a, +1)
	x.slotsOf(a.Key.Job)[a.Key] = a
	if a.Involves(x.self) || old != nil && old.Involves(x.self) {
		x.Commitments++
		delete(x.Mine, a.Key)
	}

	if a.Involves(x.self) {
		x.Mine[a.Key] = a
	}
}

// noteDisplaced records in Displaced that a working task on this node has lost its slot to another node, so that the core can decide
// whether to reclaim the slot.
func (x *Index) noteDisplaced(old, next *record.Assignment) {
	isSpareElsewhere := next.AuctionKind == reason.KindSpare && next.Owner() != x.self
	switch {
	case next.Involves(x.self) && !isSpareElsewhere:
		// The slot stays here, or is being moved on purpose with this node's task as the old instance. A spare, which is started because
		// this node seemed unresponsive, is not such a move.
		delete(x.Displaced, next.Key)
	case old != nil && old.Owner() == x.self && old.Good():
		x.Displaced[next.Key] = old
	}
}

// slotsOf returns the map of a job's slots, ready to be changed in place: it is cloned first if a read-only view (a World) may
// share it.
func (x *Index) slotsOf(job string) map[record.SlotKey]*record.Assignment {
	all := Own(x.Owned, &x.Slots)
	switch {
	case all[job] == nil:
		all[job] = map[record.SlotKey]*record.Assignment{}
	case !x.Owned[job]:
		all[job] = maps.Clone(all[job])
	}
	x.Owned[job] = true
	return all[job]
}

package index

import (
	"iter"
	"maps"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Slot returns a slot's assignment, or nil. For a slot of an earlier batch run, it returns the final assignment from the run history.
func (x *Index) Slot(key record.SlotKey) *record.Assignment {
	if task := x.Slots.Get(key.Job)[key]; task != nil {
		return task
	}
	if x.Runs.Len() == 0 {
		return nil
	}
	return x.slotInRunHistory(key)
}

// ChangedAt returns when this node last saw the slot's assignment change. If it has seen no change, it returns the agent's start time.
func (x *Index) ChangedAt(k record.SlotKey) time.Time {
	if a := x.Slot(k); a != nil && !a.SeenAt.IsZero() {
		return a.SeenAt
	}
	return x.started
}

// PossibleSlots yields the index of every slot that the job may have. A global job has one slot per known member, in no fixed order.
func (x *Index) PossibleSlots(job *record.Job) iter.Seq[int] {
	return func(yield func(int) bool) {
		if job.Lifecycle().Global {
			for node := range x.Members {
				if !yield(api.NodeIndex(node)) {
					return
				}
			}
			return
		}

		for slot := range job.Replicas() {
			if !yield(slot) {
				return
			}
		}
	}
}

// Pin returns the pin with that key, even if it is removed, or nil.
func (x *Index) Pin(k record.PinKey) *record.Pin { return x.Pins[k] }

// AnonymousSet returns the record of a slot's anonymous volumes, even if it is removed, or nil.
func (x *Index) AnonymousSet(k record.PinKey) *record.AnonymousSet { return x.Anonymous[k] }

// applySlot indexes an assignment record, and reports whether it is newer than the known one.
// A record with a malformed key is ignored.
func (x *Index) applySlot(r gossip.Record, receivedAt time.Time) (changed bool, err error) {
	key, keyErr := record.ParseSlotKey(r.Key)
	isNewer := keyErr == nil && record.Supersedes(r.Stamp, x.Slots.Get(key.Job)[key])
	if !isNewer {
		return false, nil
	}

	// For an unreadable record, Read returns a placeholder along with the error. The placeholder is indexed too.
	task, readErr := record.SlotKind.Read(r)
	task.SeenAt = receivedAt
	x.setSlot(key, task)
	return true, readErr
}

// setSlot replaces a slot's assignment, or deletes it if given nil. It keeps LocalSlots, Displaced and Reserved up to date.
func (x *Index) setSlot(key record.SlotKey, task *record.Assignment) {
	x.unarchive(key.Job)
	old := x.Slots.Get(key.Job)[key]
	x.updateSlotCounts(key.Job, old, task)
	x.Touch(key.Job)

	if task == nil {
		x.deleteSlot(key)
		return
	}

	x.noteDisplaced(old, task)
	x.release(old)
	x.reserve(task)

	slots := x.slotsOf(task.Key.Job)
	slots[task.Key] = task
	x.updateLocalSlots(old, task)
}

// deleteSlot removes a slot's assignment from Slots, LocalSlots and Reserved.
func (x *Index) deleteSlot(key record.SlotKey) {
	delete(x.LocalSlots, key)
	x.release(x.Slots.Get(key.Job)[key])

	slots := x.slotsOf(key.Job)
	delete(slots, key)
	if len(slots) == 0 {
		x.Slots.Delete(key.Job)
	}
}

// updateLocalSlots adds a slot to LocalSlots if it involves this node, and removes it if it no longer does.
func (x *Index) updateLocalSlots(old, next *record.Assignment) {
	if next.Involves(x.self) {
		x.LocalSlots[next.Key] = next
		x.CommitmentVersion++
		return
	}
	if old != nil && old.Involves(x.self) {
		delete(x.LocalSlots, next.Key)
		x.CommitmentVersion++
	}
}

// noteDisplaced records in Displaced that a working or finished task on this node has lost its slot
// to another node, so that the core can decide whether to reclaim the slot.
func (x *Index) noteDisplaced(old, next *record.Assignment) {
	// This node can win the slot back in an auction before it has decided. It must still reclaim the
	// slot, because the new attempt would count as younger than the replacement, and lose to it.
	if next.Owner() == x.self && next.State == api.Accepted {
		return
	}

	if !x.displacesLocalTask(next) {
		delete(x.Displaced, next.Key)
		return
	}

	ranHere := old != nil && old.Owner() == x.self
	if ranHere && (old.Good() || old.AwaitsFirstCheck() || old.NoRestart) {
		x.Displaced[next.Key] = old
	}
}

// displacesLocalTask reports whether an assignment gives its slot to another node, other than by a planned move.
func (x *Index) displacesLocalTask(next *record.Assignment) bool {
	if next.Owner() == x.self {
		return false
	}
	if next.AuctionKind.PresumesOwnerLost() {
		return true // nobody planned this move, even if it names an old instance
	}

	// A planned move names this node's task as the old instance.
	return !next.Involves(x.self)
}

// slotsOf returns the map of a job's slots, ready to be changed in place: it is cloned first if a read-only view (a World) may
// share it.
func (x *Index) slotsOf(job string) map[record.SlotKey]*record.Assignment {
	slots := x.Slots.Get(job)
	if slots != nil && x.Owned[job] {
		return slots
	}

	if slots == nil {
		slots = map[record.SlotKey]*record.Assignment{}
	} else {
		slots = maps.Clone(slots)
	}
	x.Slots.Set(job, slots)
	x.Owned[job] = true
	return slots
}

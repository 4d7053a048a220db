package notifications

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// allDeliveries returns all delivery records, sorted by key, with this sender's pending writes applied on top of the table. As a side
// effect, it discards the pending writes that the table has caught up with.
func (s *Sender) allDeliveries(w *world.World) []*record.Delivery {
	for key, delivery := range s.pending {
		if isStored(w, delivery) {
			delete(s.pending, key)
		}
	}

	all := maps.Clone(w.Index.Deliveries)
	maps.Copy(all, s.pending)
	return sorted(all)
}

// isStored reports whether the table reflects the pending write or a later one.
func isStored(w *world.World, pending *record.Delivery) bool {
	stored := w.Index.Deliveries[pending.Key]
	if stored == nil {
		return pending.Removed
	}
	return stored.Stamp.Compare(pending.Stamp) >= 0
}

func sorted(all map[record.DeliveryKey]*record.Delivery) []*record.Delivery {
	return slices.SortedFunc(maps.Values(all), func(a, b *record.Delivery) int {
		return cmp.Or(cmp.Compare(a.Key.Receiver, b.Key.Receiver), cmp.Compare(a.Key.Writer, b.Key.Writer))
	})
}

// deliveries returns the receiver's delivery records, including this sender's pending writes.
func (s *Sender) deliveries(w *world.World, r *record.Receiver) []*record.Delivery {
	return filterByReceiver(r, s.allDeliveries(w))
}

// filterByReceiver filters the delivery records in place, keeping the records that belong to this incarnation of the receiver and are not
// removed.
func filterByReceiver(r *record.Receiver, all []*record.Delivery) []*record.Delivery {
	return slices.DeleteFunc(all, func(d *record.Delivery) bool {
		return d.Removed || d.Key.Receiver != r.Name || d.Stamp.Major != r.Stamp.Major
	})
}

// write queues a receiver's delivery record for storage in the cluster state. The record replaces the sources that it was
// merged from. Nothing is written if there is at most one source and the content is unchanged.
func (s *Sender) write(w *world.World, receiver *record.Receiver, sources []*record.Delivery, delivery record.Delivery) {
	// Normalize an empty slice for the comparison below.
	if len(delivery.Notices) == 0 {
		delivery.Notices = nil
	}
	if len(sources) <= 1 && reflect.DeepEqual(delivery, mergeDeliveries(sources)) {
		return
	}

	for _, source := range sources {
		s.remove(w, source)
	}

	// Advance by two, so that this write supersedes a tombstone that another sender wrote for the previous version.
	s.version += 2

	delivery.Key = record.DeliveryKey{Receiver: receiver.Name, Writer: s.writer}
	delivery.WrittenAt = w.Now
	delivery.Stamp = s.writer.FirstStamp(receiver.Stamp.Major)
	delivery.Stamp.Minor = s.version
	s.pending[delivery.Key] = &delivery
}

// remove queues a tombstone for the delivery record. If the record's own sender writes again, that write supersedes the tombstone.
func (s *Sender) remove(w *world.World, d *record.Delivery) {
	s.pending[d.Key] = &record.Delivery{Key: d.Key, Stamp: s.writer.NextStamp(d.Stamp), Removed: true, WrittenAt: w.Now}
}

// tidy removes the delivery records and the retry state of receivers that no longer exist.
func (s *Sender) tidy(w *world.World) {
	for _, d := range s.allDeliveries(w) {
		if !d.Removed && s.receiverIsGone(w, d) {
			s.remove(w, d)
		}
	}
	maps.DeleteFunc(s.retries, func(name string, _ *retryState) bool { return w.Index.Receiver(name) == nil })
}

// receiverIsGone reports whether the delivery record's receiver was removed, or replaced by a new receiver with the same name.
func (s *Sender) receiverIsGone(w *world.World, delivery *record.Delivery) bool {
	receiver := w.Index.Receivers[delivery.Key.Receiver]
	if receiver == nil { // the receiver's record may not have arrived yet
		return w.Now.Sub(delivery.WrittenAt).Abs() > s.times.Memory
	}

	removed := receiver.Stamp.Major == delivery.Stamp.Major && receiver.Removed
	replaced := receiver.Stamp.Major > delivery.Stamp.Major
	return removed || replaced
}

// Unstored returns the records that were not yet in the table at the last call to Step or Done. The caller must store all of them or none,
// and must not modify them. If storing fails, they are returned again.
func (s *Sender) Unstored() []*record.Delivery { return sorted(s.pending) }

// storedDeliveries returns the receiver's delivery records that are stored in the table, without pending writes.
func storedDeliveries(w *world.World, r *record.Receiver) []*record.Delivery {
	return filterByReceiver(r, sorted(w.Index.Deliveries))
}

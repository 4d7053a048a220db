package notifications

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// known returns all delivery records, sorted by key, with this sender's pending writes applied on top of the table. As a side effect, it
// discards the pending writes that the table has caught up with.
func (s *Sender) known(w *world.World) []*record.Delivery {
	maps.DeleteFunc(s.written, func(k record.DeliveryKey, d *record.Delivery) bool {
		stored := w.Index.Deliveries[k]
		return stored == nil && d.Removed || stored != nil && stored.Stamp.Compare(d.Stamp) >= 0
	})
	all := maps.Clone(w.Index.Deliveries)
	maps.Copy(all, s.written)
	return sorted(all)
}

func sorted(all map[record.DeliveryKey]*record.Delivery) []*record.Delivery {
	return slices.SortedFunc(maps.Values(all), func(a, b *record.Delivery) int {
		return cmp.Or(cmp.Compare(a.Key.Receiver, b.Key.Receiver), cmp.Compare(a.Key.Writer, b.Key.Writer))
	})
}

// deliveries returns the receiver's delivery records, including this sender's pending writes.
func (s *Sender) deliveries(w *world.World, r *record.Receiver) []*record.Delivery {
	return filterByReceiver(r, s.known(w))
}

// filterByReceiver filters the delivery records in place, keeping the records that belong to this incarnation of the receiver and are not
// removed.
func filterByReceiver(r *record.Receiver, all []*record.Delivery) []*record.Delivery {
	return slices.DeleteFunc(all, func(d *record.Delivery) bool {
		return d.Removed || d.Key.Receiver != r.Name || d.Stamp.Major != r.Stamp.Major
	})
}

// write queues the delivery as this sender's record for the receiver, and queues tombstones for the source records that it was merged from.
// It does nothing if there is at most one source and the content is unchanged.
func (s *Sender) write(w *world.World, r *record.Receiver, sources []*record.Delivery, d record.Delivery) {
	// Normalize an empty slice for the comparison below.
	if len(d.Notices) == 0 {
		d.Notices = nil
	}
	if len(sources) <= 1 && reflect.DeepEqual(d, merge(sources)) {
		return
	}

	for _, old := range sources {
		s.remove(w, old)
	}

	// Advance by two, so that this write supersedes a tombstone that another sender wrote for the previous version.
	s.version += 2
	d.Key, d.WrittenAt = record.DeliveryKey{Receiver: r.Name, Writer: s.writer}, w.Now
	d.Stamp = s.writer.First(r.Stamp.Major)
	d.Stamp.Minor = s.version
	s.written[d.Key] = &d
}

// remove queues a tombstone for the delivery record. If the record's own sender writes again, that write supersedes the tombstone.
func (s *Sender) remove(w *world.World, d *record.Delivery) {
	s.written[d.Key] = &record.Delivery{Key: d.Key, Stamp: s.writer.Next(d.Stamp), Removed: true, WrittenAt: w.Now}
}

// tidy removes the delivery records and the retry state of receivers that no longer exist.
func (s *Sender) tidy(w *world.World) {
	for _, d := range s.known(w) {
		if !d.Removed && s.receiverIsGone(w, d) {
			s.remove(w, d)
		}
	}
	maps.DeleteFunc(s.calls, func(name string, _ *attempt) bool { return w.Index.Receiver(name) == nil })
}

// receiverIsGone reports whether the delivery record's receiver was removed, or replaced by a new receiver with the same name.
func (s *Sender) receiverIsGone(w *world.World, d *record.Delivery) bool {
	r := w.Index.Receivers[d.Key.Receiver]
	if r == nil { // the receiver's record may not have arrived yet
		return w.Now.Sub(d.WrittenAt).Abs() > s.times.Memory
	}
	return r.Stamp.Major > d.Stamp.Major || r.Stamp.Major == d.Stamp.Major && r.Removed
}

// Unstored returns the records that were not yet in the table at the last call to Step or Done. The caller must store all of them or none,
// and must not modify them. If storing fails, they are returned again.
func (s *Sender) Unstored() []*record.Delivery { return sorted(s.written) }

// inTable returns the receiver's delivery records that are stored in the table, without pending writes.
func inTable(w *world.World, r *record.Receiver) []*record.Delivery {
	return filterByReceiver(r, sorted(w.Index.Deliveries))
}

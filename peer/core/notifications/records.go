package notifications

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// known returns the records of all deliveries as they will be once the table has those of this boot, in the order of their keys.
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

// deliveries returns the records of what r was told.
func (s *Sender) deliveries(w *world.World, r *record.Receiver) []*record.Delivery {
	return onlyOf(r, s.known(w))
}

// onlyOf deletes from all the records that are removed, or not about that incarnation of a receiver.
func onlyOf(r *record.Receiver, all []*record.Delivery) []*record.Delivery {
	return slices.DeleteFunc(all, func(d *record.Delivery) bool {
		return d.Removed || d.Key.Receiver != r.Name || d.Stamp.Major != r.Stamp.Major
	})
}

// write makes d this boot's record for r, in place of the records all from which it was made. It does nothing if that changes nothing.
func (s *Sender) write(w *world.World, r *record.Receiver, all []*record.Delivery, d record.Delivery) {
	if len(d.Notices) == 0 {
		d.Notices = nil
	}
	if len(all) <= 1 && reflect.DeepEqual(d, merge(all)) {
		return
	}

	for _, old := range all {
		s.remove(w, old)
	}

	s.version += 2
	d.Key, d.WrittenAt = record.DeliveryKey{Receiver: r.Name, Writer: s.writer}, w.Now
	d.Stamp = s.writer.First(r.Stamp.Major)
	d.Stamp.Minor = s.version
	s.written[d.Key] = &d
}

// remove writes the tombstone of d, which loses to the next write of the boot that d belongs to.
func (s *Sender) remove(w *world.World, d *record.Delivery) {
	s.written[d.Key] = &record.Delivery{Key: d.Key, Stamp: s.writer.Next(d.Stamp), Removed: true, WrittenAt: w.Now}
}

// tidy removes the records of receivers that are gone.
func (s *Sender) tidy(w *world.World) {
	for _, d := range s.known(w) {
		if !d.Removed && s.receiverIsGone(w, d) {
			s.remove(w, d)
		}
	}
	maps.DeleteFunc(s.calls, func(name string, _ *attempt) bool { return w.Index.Receiver(name) == nil })
}

// receiverIsGone reports whether the receiver of d was removed, or replaced by another of the same name.
func (s *Sender) receiverIsGone(w *world.World, d *record.Delivery) bool {
	r := w.Index.Receivers[d.Key.Receiver]
	if r == nil { // its record may still be on its way
		return w.Now.Sub(d.WrittenAt).Abs() > s.times.Memory
	}
	return r.Stamp.Major > d.Stamp.Major || r.Stamp.Major == d.Stamp.Major && r.Removed
}

// Unstored returns the records that the table lacked at the last call of Step or Done. The caller puts all of them into the table or
// none, and must not change them. If that fails, they are returned again.
func (s *Sender) Unstored() []*record.Delivery { return sorted(s.written) }

// inTable returns the records of what r was told that the table has.
func inTable(w *world.World, r *record.Receiver) []*record.Delivery {
	return onlyOf(r, sorted(w.Index.Deliveries))
}

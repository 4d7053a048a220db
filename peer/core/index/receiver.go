package index

import (
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Receiver returns the named receiver, or nil if it does not exist or is removed.
func (x *Index) Receiver(name string) *record.Receiver {
	if r := x.Receivers[name]; r != nil && !r.Removed {
		return r
	}
	return nil
}

// SortedReceivers lists the receivers that are not removed, by name.
func (x *Index) SortedReceivers() (all []*record.Receiver) {
	for _, name := range slices.Sorted(maps.Keys(x.Receivers)) {
		if r := x.Receiver(name); r != nil {
			all = append(all, r)
		}
	}
	return all
}

// applyReceiver takes in the record of a receiver, and reports whether it is newer than the one before.
func (x *Index) applyReceiver(rec gossip.Record) (changed bool, err error) {
	r, err := record.DecodeReceiver(rec)
	if r == nil {
		return false, err
	}
	if old := x.Receivers[r.Name]; old != nil && old.Stamp.Compare(r.Stamp) >= 0 {
		return false, nil
	}
	Own(x.Owned, &x.Receivers)[r.Name] = r
	return true, err
}

// applyDelivery takes in the record of what a receiver was told, and reports whether it is newer than the one before. One that
// cannot be read is ignored, which may repeat a message.
func (x *Index) applyDelivery(rec gossip.Record) (changed bool, err error) {
	d, err := record.DecodeDelivery(rec)
	if err != nil {
		return false, err
	}
	if old := x.Deliveries[d.Key]; old != nil && old.Stamp.Compare(d.Stamp) >= 0 {
		return false, nil
	}
	Own(x.Owned, &x.Deliveries)[d.Key] = d
	return true, nil
}

// dropNotification forgets the record of a receiver or of a delivery.
func (x *Index) dropNotification(key string) {
	if name, ok := strings.CutPrefix(key, record.ReceiverPrefix); ok {
		delete(Own(x.Owned, &x.Receivers), name)
	} else if k, err := record.ParseDeliveryKey(key); err == nil {
		delete(Own(x.Owned, &x.Deliveries), k)
	}
}

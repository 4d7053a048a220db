package index

import (
	"maps"
	"slices"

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

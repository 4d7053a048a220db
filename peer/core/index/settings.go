package index

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func (x *Index) isolation(string) *record.Isolation { return new(x.Isolation) }

func (x *Index) setIsolation(_ string, i *record.Isolation) {
	x.Isolation = record.Isolation{}
	if i != nil {
		x.Isolation = *i
	}
}

func (x *Index) requestLog(string) *record.RequestLog { return x.RequestLog }

func (x *Index) setRequestLog(_ string, l *record.RequestLog) { x.RequestLog = l }

// Address returns that floating address, or nil if it does not exist or is removed.
func (x *Index) Address(ip netip.Addr) *record.Address {
	if a := x.Addresses[ip]; a != nil && !a.Removed {
		return a
	}
	return nil
}

// SortedAddresses lists the floating addresses that are not removed, in ascending order.
func (x *Index) SortedAddresses() (all []*record.Address) {
	for _, ip := range slices.SortedFunc(maps.Keys(x.Addresses), netip.Addr.Compare) {
		if a := x.Address(ip); a != nil {
			all = append(all, a)
		}
	}
	return all
}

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

// IsDismissed reports whether a user has dismissed the alert about the given event.
func (x *Index) IsDismissed(key record.DismissalKey, event int64) bool {
	dismissal := x.Dismissals[key]
	if dismissal == nil || dismissal.Removed {
		return false
	}

	// For an only-relay alert, the event is the time when the latest member joined. That time decreases when the
	// member is forgotten, which must not bring the alert back.
	if key.Kind == api.AlertOnlyRelay {
		return event <= dismissal.Event
	}
	return event == dismissal.Event
}

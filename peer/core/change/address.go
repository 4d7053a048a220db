package change

import (
	"net/netip"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// AddAddress adds or re-enables a floating address. It returns the address and the record to store. The record is nil if the address is
// already enabled.
func (e *Editor) AddAddress(ip netip.Addr, now time.Time) (*record.Address, *gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return nil, nil, err
	}

	old := e.Index.Address(ip)
	if old != nil && !old.Off {
		return old, nil, nil
	}

	if err := e.mayCreate(); err != nil {
		return nil, nil, err
	}

	// Check the member records for a conflict, because an unreachable node would not answer a probe.
	for _, m := range e.Index.Members {
		if own, _ := netip.ParseAddrPort(m.Address); !m.Removed && own.Addr() == ip {
			return nil, nil, api.Errorf(api.Invalid, "%s is already the address of node %s", ip, m.Name).
				WithHint("choose a free address in the same subnet")
		}
	}
	if count := len(e.Index.SortedAddresses()); old == nil && count >= api.MaxAddresses {
		return nil, nil, api.Errorf(api.TableFull, "too many floating addresses: %d exist (limit %d)", count, api.MaxAddresses).
			WithHint("remove an address with orch address rm; to list addresses, run: orch address ls")
	}

	a := &record.Address{IP: ip, Stamp: e.Writer.First(record.NextIncarnation(now.UnixMilli(), e.Index.Addresses[ip]))}
	r, err := a.Record(now)
	return a, &r, err
}

// UndoAddress returns the record that reverts an AddAddress call. The address is disabled again if it existed before the call, and
// removed otherwise. The result is nil if the call changed nothing, or if the address has been written since.
func (e *Editor) UndoAddress(previous, added *record.Address, now time.Time) (*gossip.Record, error) {
	current := e.Index.Address(added.IP)
	if previous == added || current == nil || current.Stamp != added.Stamp {
		return nil, nil
	}

	next := e.removedAddress(added)
	if previous != nil {
		next = &record.Address{IP: added.IP, Off: true, Stamp: e.Writer.Next(added.Stamp)}
	}
	r, err := next.Record(now)
	return &r, err
}

// RemoveAddress returns the current state of a floating address, and the tombstone that removes it.
func (e *Editor) RemoveAddress(address string, now time.Time) (*record.Address, *gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return nil, nil, err
	}

	ip, _ := netip.ParseAddr(address) // no record has the zero address
	old := e.Index.Address(ip)
	if old == nil {
		return nil, nil, api.Errorf(api.AddressNotFound, "floating address %.80q not found", address).
			WithHint("to list addresses, run: orch address ls")
	}
	r, err := e.removedAddress(old).Record(now)
	return old, &r, err
}

func (e *Editor) removedAddress(old *record.Address) *record.Address {
	return &record.Address{IP: old.IP, Removed: true, Stamp: e.Writer.Removal(old.Stamp)}
}

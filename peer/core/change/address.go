package change

import (
	"net/netip"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// AddAddress adds or re-enables a floating address. It returns the address and the record to store. The record is nil
// if the address is already enabled.
func (e *Editor) AddAddress(ip netip.Addr, now time.Time) (*record.Address, *gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return nil, nil, err
	}

	old := e.Index.Address(ip)
	if old != nil && !old.Disabled {
		return old, nil, nil
	}

	if err := e.checkClock(); err != nil {
		return nil, nil, err
	}
	if err := e.checkAddressFree(ip); err != nil {
		return nil, nil, err
	}

	count := len(e.Index.SortedAddresses())
	if old == nil && count >= api.MaxAddresses {
		return nil, nil, api.Errorf(api.TableFull, "too many floating addresses: %d exist (limit %d)", count, api.MaxAddresses).
			WithHint("remove an address with orch address rm; to list addresses, run: orch address ls")
	}

	incarnation := record.NextIncarnation(now.UnixMilli(), e.Index.Addresses[ip])
	address := &record.Address{IP: ip, Stamp: e.Writer.FirstStamp(incarnation)}
	rec, err := address.Record(now)
	return address, &rec, err
}

// checkAddressFree returns an error if the IP address belongs to a member. It reads the member records, because an
// unreachable node would not answer a probe.
func (e *Editor) checkAddressFree(ip netip.Addr) error {
	for _, member := range e.Index.Members {
		if member.Removed {
			continue
		}
		endpoint, _ := netip.ParseAddrPort(member.Address) // an invalid address matches nothing
		if endpoint.Addr() == ip {
			return api.Errorf(api.Invalid, "%s is already the address of node %s", ip, member.Name).
				WithHint("choose a free address in the same subnet")
		}
	}
	return nil
}

// UndoAddress returns the record that reverts an AddAddress call, or nil if there is nothing to revert. It takes the
// address as it was before and after that call.
func (e *Editor) UndoAddress(previous, added *record.Address, now time.Time) (*gossip.Record, error) {
	if previous == added {
		return nil, nil // the call changed nothing
	}
	current := e.Index.Address(added.IP)
	if current == nil || current.Stamp != added.Stamp {
		return nil, nil // the address has been written since
	}

	// The call created the address, so remove it.
	if previous == nil {
		rec, err := e.addressTombstone(added).Record(now)
		return &rec, err
	}

	// The call enabled an existing address, so disable it again.
	disabled := &record.Address{IP: added.IP, Disabled: true, Stamp: e.Writer.NextStamp(added.Stamp)}
	rec, err := disabled.Record(now)
	return &rec, err
}

// RemoveAddress returns the current state of a floating address, and the tombstone that removes it.
func (e *Editor) RemoveAddress(address string, now time.Time) (*record.Address, *gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return nil, nil, err
	}

	ip, _ := netip.ParseAddr(address) // an invalid address is reported as not found below
	old := e.Index.Address(ip)
	if old == nil {
		return nil, nil, api.Errorf(api.AddressNotFound, "floating address %.80q not found", address).
			WithHint("to list addresses, run: orch address ls")
	}
	r, err := e.addressTombstone(old).Record(now)
	return old, &r, err
}

func (e *Editor) addressTombstone(old *record.Address) *record.Address {
	return &record.Address{IP: old.IP, Removed: true, Stamp: e.Writer.RemovalStamp(old.Stamp)}
}

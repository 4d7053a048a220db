package record

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// AddressPrefix begins the key of every floating address.
const AddressPrefix = "ip/"

// Address is the record of a floating address. It does not say who holds the address. It is never changed in place.
type Address struct {
	// Disabled disables the address. A restore sets it, because the original cluster may still be running in the same LAN.
	Disabled bool `json:"off,omitempty"`

	IP      netip.Addr   `json:"-"`
	Stamp   gossip.Stamp `json:"-"` // Major is when the address was added, in Unix ms
	Removed bool         `json:"-"`
	By      string       `json:"-"` // the name of the token with which a user wrote this version, see [Sign]
}

// AddressKind declares the records ip/ADDRESS.
var AddressKind = declare(Kind[netip.Addr, *Address]{
	Prefix:   AddressPrefix,
	Subject:  subjectWithNoun("floating address"),
	Created:  incarnationOf,
	ParseKey: parseAddressKey,
	Decode:   decodeAddress,
	Restore: func(a *Address, fresh gossip.Stamp) {
		a.Disabled = true
		a.Stamp = fresh
	},
})

func (a *Address) stamp() *gossip.Stamp { return &a.Stamp }

// AddedAt returns when the address was added.
func (a *Address) AddedAt() time.Time { return time.UnixMilli(int64(a.Stamp.Major)).UTC() }

// Record encodes the address for the table.
func (a *Address) Record(now time.Time) (gossip.Record, error) {
	return Encode(AddressPrefix+a.IP.String(), a, a.Stamp, a.Removed, now)
}

func parseAddressKey(key string) (netip.Addr, error) {
	ip, err := netip.ParseAddr(strings.TrimPrefix(key, AddressPrefix))
	if err != nil || !ip.Is4() {
		return netip.Addr{}, fmt.Errorf("invalid record key %.80q for a floating address", key)
	}
	return ip, nil
}

func decodeAddress(r gossip.Record) (*Address, error) {
	ip, err := parseAddressKey(r.Key)
	if err != nil {
		return nil, err
	}
	a := &Address{IP: ip, Stamp: r.Stamp, Removed: r.Removed, By: SignerOf(r)}
	if err := wire.Unmarshal(r.Value, a); err != nil {
		return nil, fmt.Errorf("cannot decode record %s: %w", r.Key, err)
	}
	return a, nil
}

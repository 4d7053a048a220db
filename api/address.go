package api

import (
	"context"
	"net/netip"
	"time"
)

// MaxAddresses is how many floating addresses a cluster can have.
const MaxAddresses = 32

// Kinds of alerts about floating addresses.
const (
	AlertAddressUnheld   AlertKind = "address_unheld"   // no node holds a floating address
	AlertAddressConflict AlertKind = "address_conflict" // another device uses a floating address, or two nodes hold it
)

// AddressState says what a node does for a floating address.
type AddressState string

// The states of a node for a floating address.
const (
	AddressHolds    AddressState = "holds"   // the node has the address
	AddressStandsBy AddressState = "standby" // the node takes the address when nobody has it
	AddressCannot   AddressState = "cannot"  // the node cannot hold the address
	AddressUnknown  AddressState = "unknown" // the node does not answer
)

// A FloatingAddress is an IPv4 address that one node of a LAN holds, and that another takes over when that node fails.
type FloatingAddress struct {
	Address   string        `json:"address"`
	CreatedAt time.Time     `json:"created_at"`
	Nodes     []AddressNode `json:"nodes"` // all members: first the holder, then those that stand by, and each of these by name
}

// An AddressNode says what one member does for a floating address.
type AddressNode struct {
	Node      string       `json:"node"` // its name
	State     AddressState `json:"state"`
	Interface string       `json:"interface,omitempty"` // on which it holds the address, or would
	MAC       string       `json:"mac,omitempty"`       // of that interface
	Since     *time.Time   `json:"since,omitempty"`     // since when its agent has held the address
	Reason    string       `json:"reason,omitempty"`    // why it cannot hold the address, or what else is wrong
}

// An AddressRequest adds a floating address.
type AddressRequest struct {
	Address string `json:"address"` // a free IPv4 address of a subnet that has nodes, without the length of a prefix
}

// Validate returns an Invalid error if no node could hold the address of r.
func (r AddressRequest) Validate() error {
	var bad fieldErrors
	ip, err := netip.ParseAddr(r.Address)
	switch {
	case err != nil || !ip.Is4():
		bad.add("address", "must be an IPv4 address without a prefix length, such as 192.168.1.50")
	case !ip.IsGlobalUnicast():
		bad.add("address", "must be a unicast address that is usable on a LAN")
	}
	return bad.invalid("the floating address is not valid")
}

// An AddressKeeper is a Service whose nodes hold floating addresses.
type AddressKeeper interface {
	// FloatingAddresses lists the floating addresses in ascending order. It asks all live nodes.
	FloatingAddresses(ctx context.Context) ([]FloatingAddress, error)
	// AddAddress adds a floating address, and waits until one node holds it and all that stand by hear that one. If that is not so
	// within ten seconds, it undoes the change and fails with Invalid. Of an address that exists, it only checks this.
	AddAddress(ctx context.Context, r AddressRequest) (FloatingAddress, error)
	// RemoveAddress removes a floating address and returns it as it was, or fails with AddressNotFound.
	RemoveAddress(ctx context.Context, address string) (FloatingAddress, error)
}

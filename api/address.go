package api

import (
	"net/netip"
	"time"
)

// MaxAddresses is the maximum number of floating addresses in a cluster.
const MaxAddresses = 32

// Kinds of alerts about floating addresses.
const (
	AlertAddressUnheld   AlertKind = "address_unheld"   // no node has held a floating address for 20 seconds, or it is disabled
	AlertAddressConflict AlertKind = "address_conflict" // another device uses a floating address, or two nodes hold it
)

// AddressState is a node's role for a floating address.
type AddressState string

// Values of [AddressState].
const (
	AddressHolds    AddressState = "holds"   // the node holds the address
	AddressStandsBy AddressState = "standby" // the node is ready to claim the address if no other node holds it
	AddressCannot   AddressState = "cannot"  // the node cannot hold the address
	AddressUnknown  AddressState = "unknown" // the node is not responding
)

// A FloatingAddress is an IPv4 address that is held by one node on a LAN. If that node fails, the address fails over to another node.
type FloatingAddress struct {
	Address   string        `json:"address"`
	CreatedAt time.Time     `json:"created_at"`
	Nodes     []AddressNode `json:"nodes"` // all nodes: the holder first, then the standby nodes, with each group sorted by name
}

// An AddressNode is the status of a floating address on one node.
type AddressNode struct {
	Node      string       `json:"node"` // the node name
	State     AddressState `json:"state"`
	Interface string       `json:"interface,omitempty"` // the network interface that holds or would hold the address
	MAC       string       `json:"mac,omitempty"`       // the MAC address of the interface
	Since     *time.Time   `json:"since,omitempty"`     // when the node's agent started holding the address
	Reason    string       `json:"reason,omitempty"`    // why the node cannot hold the address, or any other problem
}

// An AddressRequest is a request to add a floating address.
type AddressRequest struct {
	Address string `json:"address"` // an unused IPv4 address in a subnet that contains nodes, without a prefix length
}

// Validate returns an Invalid error unless r.Address is a usable IPv4 unicast address.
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

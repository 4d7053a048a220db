// Package lan is what a floating address needs of a machine: it finds the interface, speaks ARP there, and assigns the address.
package lan

import (
	"errors"
	"net/netip"
	"time"

	"github.com/exitae337/orchestergo/peer/core/addresses"
)

// A Machine has network interfaces. Its errors tell users why the node cannot hold the address.
type Machine interface {
	// Find returns the interface on which the machine can hold ip now.
	Find(ip netip.Addr) (Link, error)
	// Open listens on a link for packets about ip. A machine has at most one open port for each address.
	Open(ip netip.Addr, l Link) (Port, error)
}

// ErrOtherSubnet is the error of Find if no interface is in the subnet of the address.
var ErrOtherSubnet = errors.New("not in the address's subnet")

// A Link is an interface in the subnet of a floating address.
type Link struct {
	Name     string
	Index    int
	MAC      addresses.MAC
	Own      []addresses.MAC // of all interfaces of the machine, since several may be in one LAN
	Router   netip.Addr      // the gateway of a default route; zero if the subnet has none
	Assigned bool            // the interface has the floating address
}

// A Port is the access to a link for one address. Only Packets is safe for concurrent use.
type Port interface {
	// Packets has the packets about the address. Some are lost if nobody reads.
	Packets() <-chan addresses.Packet
	// Send broadcasts a signal. Only [addresses.AskRouter] needs the router.
	Send(s addresses.Signal, router netip.Addr) error
	// Assign gives the interface the address until that time has passed.
	Assign(lifetime time.Duration) error
	// Unassign takes the address from the interface, if it has it.
	Unassign() error
	// Close leaves the address as it is.
	Close()
}

// This is the [Machine] on which this process runs.
type This struct{}

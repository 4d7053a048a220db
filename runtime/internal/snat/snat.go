// Package snat connects to containers with source NAT, so that a server sees the address of its client, and not that of the agent, which
// accepts the client's connection and proxies it.
//
// The agent connects from the machine's own address in the network of the containers. The kernel changes that
// address on the way, as it does for the ports that Docker publishes, and changes it back in the answers. All it
// needs for that is an entry in its table of connections (conntrack), which the agent makes for each one. So
// there is no rule that could be left behind, or lost when somebody loads the rules of a firewall again.
package snat

import (
	"errors"
	"net/netip"
	"sync"
)

// ErrUnchanged says that the kernel has accepted the conntrack entry but has not translated the source address, so the server would see
// the address of this machine.
var ErrUnchanged = errors.New("cannot preserve the client's address: this host has no NAT rule")

// Dialer connects to the containers of one network with the source addresses of their clients. Its methods are safe for concurrent use.
type Dialer struct {
	own     netip.Addr   // the address of this machine in the network
	network netip.Prefix // the addresses of the network

	mu   sync.Mutex
	last uint16 // the local port of the last connection; guarded by mu
}

// New returns a dialer for a network of IPv4 in which this machine has the address own.
func New(network netip.Prefix, own netip.Addr) *Dialer { return &Dialer{own: own, network: network} }

// CanTranslate reports whether a connection to a container can have client as its source address. Containers know only IPv4. They would
// take a loopback address for their own, and would answer an address of their own network directly, past the agent.
func (d *Dialer) CanTranslate(client netip.Addr) bool {
	client = client.Unmap()
	return client.Is4() && !client.IsUnspecified() && !client.IsLoopback() && !d.network.Contains(client)
}

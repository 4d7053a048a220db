package p2p

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	ma "github.com/multiformats/go-multiaddr"
)

// In libp2p's identify protocol, a peer lists the addresses of all its interfaces, and a later dial
// may use any of them. That would take connections off the network that the peer advertises.

// addressBook has the methods that a host needs from its peerstore.
type addressBook interface {
	peerstore.Peerstore
	peerstore.CertifiedAddrBook
}

// givenAddrs is a peerstore that ignores the addresses from the identify protocol.
type givenAddrs struct{ addressBook }

// AddAddrs recognizes the identify protocol by its two lifetimes, which nothing else uses.
func (g givenAddrs) AddAddrs(id peer.ID, addrs []ma.Multiaddr, ttl time.Duration) {
	if ttl != peerstore.ConnectedAddrTTL && ttl != peerstore.RecentlyConnectedAddrTTL {
		g.addressBook.AddAddrs(id, addrs, ttl)
	}
}

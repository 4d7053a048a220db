package p2p

import (
	"time"

	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
)

// Both ends of a connection of yamux ping each other every 30 s, and close it if an idle one does not answer. With hundreds of peers, that
// would be most of the work of an idle node. So further connections wait keepAlivePerPeer for each peer, up to maxKeepAlive. Deaths are
// found by gossip, so this only delays the repair of a link that breaks between two distant nodes.
const (
	keepAlivePerPeer = 1500 * time.Millisecond
	maxKeepAlive     = 2 * time.Minute
	rareMeasurement  = 15 * time.Minute // between two measurements of the round trip on such a connection
)

// spacePings returns the configuration y for a new connection of a host with that many peers.
func spacePings(y yamux.Transport, peers int, isServer bool) *yamux.Transport {
	every := min(time.Duration(peers)*keepAlivePerPeer, maxKeepAlive)
	if every <= y.KeepAliveInterval {
		return &y
	}
	if isServer {
		every += every / 10 // so that the client's ping comes first, and serves for both
	}
	y.KeepAliveInterval, y.MeasureRTTInterval = every, rareMeasurement
	return &y
}

package state

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/peer/core/world"
)

// PeersWithDriver returns the other nodes that are alive and can use a driver, each with its processor architecture.
func (s *State) PeersWithDriver(w *world.World, driver string) map[peer.ID]string {
	out := map[peer.ID]string{}
	for id, n := range w.Nodes {
		pid, err := s.RPC.PeerID(id)
		if err == nil && id != s.ID && n.Alive && n.Record != nil && slices.Contains(n.Drivers, driver) {
			out[pid] = n.Record.Arch
		}
	}
	return out
}

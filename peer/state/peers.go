package state

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// AlivePeers returns the libp2p IDs of the other nodes that are alive.
func (s *State) AlivePeers() []peer.ID { return peerIDs(s.RPC, s.core.Peers.Alive()) }

// peerIDs converts the ids of nodes, and leaves out malformed ones.
func peerIDs[ID ~string](e *rpc.Endpoint, ids []ID) []peer.ID {
	out := make([]peer.ID, 0, len(ids))
	for _, id := range ids {
		if pid, err := e.PeerID(api.NodeID(id)); err == nil {
			out = append(out, pid)
		}
	}
	return out
}

// awaiting returns the nodes that wait for records which this node has just put into the table.
func (s *State) awaiting(recs []gossip.Record) []peer.ID {
	s.CatchUp(recs)
	return peerIDs(s.RPC, s.Get(func(c *core.Core) []api.NodeID { return c.UrgentRecipients(recs) }))
}

// tagsChanged is called when the tags of a node have changed. Other figures need no tick at once.
func (s *State) tagsChanged(before, after map[string]string) {
	if world.OnlyUsageDiffers(before, after) {
		Signal(s.Nudged)
	} else {
		s.Wake()
	}
}

// PeersWithDriver returns the other nodes that are alive and can use a driver, each with its processor architecture.
func (s *State) PeersWithDriver(w *world.World, driver string) map[peer.ID]string {
	out := map[peer.ID]string{}
	for id, n := range w.Nodes {
		pid, err := s.RPC.PeerID(id)
		liveOther := id != s.ID && n.Alive
		if err == nil && liveOther && n.Record != nil && slices.Contains(n.Drivers, driver) {
			out[pid] = n.Record.Arch
		}
	}
	return out
}

// Visible returns how much of the cluster this node sees in w.
func (s *State) Visible(w *world.World) api.View {
	v := api.View{Node: s.ID, Name: s.Config.Name}
	for _, n := range w.Nodes {
		if n.Alive {
			v.Alive++
		}
		if !n.Left {
			v.Known++
		}
	}
	v.Synced = s.Table.EverSynced() || w.NotReady == nil && v.Known == 1
	v.Isolated = v.Known > 1 && (v.Alive == 1 || s.Membership.Isolated())
	return v
}

package peer

import (
	"math/rand/v2"
	"path/filepath"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
	"github.com/exitae337/orchestergo/peer/images"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
)

// openImages begins to transfer images from and to other nodes. It returns nil if the node has no tunnel, or no driver
// with images.
func openImages(s *state.State, t *tunnel.Tunnel) *images.Images {
	d := s.DriverWith[runtime.ImageDriver]()
	if t == nil || d == nil {
		return nil
	}
	return images.Open(images.Config{
		Dir: filepath.Join(s.Config.Dir.Path, "images"), Arch: s.Config.Arch, Engine: d, Tunnel: t,
		NameOf: s.PeerName, Nodes: func(job string) []peer.ID { return nodesWithImage(s, job) }, Log: s.Log,
	})
}

// nodesWithImage returns the nodes to ask for an image of a job: all others that are alive. Those that have run the job come first, and
// the rest is in random order.
func nodesWithImage(s *state.State, job string) []peer.ID {
	runners, nodes := s.View().NodesOfJob(job), s.AlivePeers()
	rand.Shuffle(len(nodes), func(a, b int) { nodes[a], nodes[b] = nodes[b], nodes[a] })
	rank := func(id peer.ID) int {
		if slices.Contains(runners, rpc.NodeID(id)) {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(nodes, func(a, b peer.ID) int { return rank(a) - rank(b) })
	return nodes
}

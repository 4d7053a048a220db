package loop

import (
	"context"
	"math/rand/v2"
	"path/filepath"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/internal/images"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/libp2p/go-libp2p/core/peer"
)

// openImages begins to transfer images from and to other nodes, if a driver of this node has images.
func (l *Loop) openImages() {
	if d := state.DriverWith[runtime.ImageDriver](l.state); d != nil {
		l.Images = images.Open(images.Config{
			Dir: filepath.Join(l.cfg.Dir.Path, "images"), Arch: l.cfg.Arch, Engine: d, Tunnel: l.tunnels,
			NameOf: l.state.PeerName, Nodes: l.nodesWithImage, Log: l.log,
		})
	}
}

// fetchImages gets the images that a task needs which is about to start.
func (l *Loop) fetchImages(
	ctx context.Context, d runtime.Driver, job string, spec runtime.Spec, progress func(api.TaskState, string),
) error {
	if _, ok := d.(runtime.ImageDriver); !ok || l.Images == nil {
		return nil
	}
	return l.Images.Fetch(ctx, job, spec, progress)
}

// nodesWithImage returns the nodes to ask for an image of a job: all others that are alive. Those that have run the job come first, and
// the rest is in random order.
func (l *Loop) nodesWithImage(job string) []peer.ID {
	runners, nodes := l.state.View().NodesOfJob(job), l.state.AlivePeers()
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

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

// openImages begins to copy images from and to other nodes, if a driver of this node has images.
func (p *Loop) openImages() {
	if d := state.DriverWith[runtime.ImageDriver](p.State); d != nil {
		p.Images = images.Open(images.Config{
			Dir: filepath.Join(p.Config.Dir.Path, "images"), Arch: p.Config.Arch, Engine: d, Links: p.links, NameOf: func(id peer.ID) string { return p.Membership.NameOf(id.String()) }, Nodes: p.nodesWithImage, Log: p.Log,
		})
	}
}

// fetchImages gets the images that a task needs which is about to start.
func (p *Loop) fetchImages(ctx context.Context, d runtime.Driver, job string, spec runtime.Spec, progress func(api.TaskState, string)) error {
	if _, ok := d.(runtime.ImageDriver); !ok || p.Images == nil {
		return nil
	}
	return p.Images.Fetch(ctx, job, spec, progress)
}

// nodesWithImage returns the other nodes that are alive. Those that have run the job come first, and the
// others are in random order.
func (p *Loop) nodesWithImage(job string) []peer.ID {
	runners, nodes := p.World().Runners(job), p.AlivePeers()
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

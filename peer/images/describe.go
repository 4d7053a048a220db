package images

import (
	"context"
	"errors"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/peer/core/platforms"
	"github.com/exitae337/orchestergo/runtime"
)

// A description is a node's response on describeProtocol.
type description struct {
	Image     *runtime.Image    `json:"image,omitempty"`
	Emulation runtime.Emulation `json:"emulation"`
	Failed    bool              `json:"failed,omitempty"` // the engine did not respond
}

// response returns the description for a survey, or nil if it says nothing.
func (d description) response() *platforms.Response {
	if d.Failed {
		return nil
	}
	return &platforms.Response{Image: d.Image, Emulation: d.Emulation}
}

// Describe returns what this node and the others have under the name of an image, for any platform.
// Nodes maps each other node to its architecture. A node that does not respond has a nil response.
func (i *Images) Describe(
	ctx context.Context, name string, nodes map[peer.ID]string,
) (own *platforms.Response, others map[peer.ID]*platforms.Response) {
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()

	others = map[peer.ID]*platforms.Response{}
	var mu sync.Mutex
	var asking sync.WaitGroup
	for node := range nodes {
		asking.Go(func() {
			response := i.describeOn(ctx, node, name).response()
			mu.Lock()
			defer mu.Unlock()
			others[node] = response
		})
	}

	own = i.describe(ctx, name).response()
	asking.Wait()
	return own, others
}

// describeOn queries another node.
func (i *Images) describeOn(ctx context.Context, node peer.ID, name string) description {
	var found description
	if err := i.cfg.Tunnel.Request(ctx, node, frameLimits, describeProtocol, findRequest{Name: name}, &found); err != nil {
		return description{Failed: true}
	}
	return found
}

// describe queries this node's engine.
func (i *Images) describe(ctx context.Context, name string) (found description) {
	if engine, ok := i.cfg.Engine.(runtime.PlatformDriver); ok {
		found.Emulation = engine.Emulation(ctx)
	}

	image, err := i.cfg.Engine.FindImage(ctx, name)
	if err != nil {
		found.Failed = !errors.Is(err, runtime.ErrNoImage)
		return found
	}
	found.Image = &image
	return found
}

func (i *Images) serveDescribe(ctx context.Context, s *p2p.Stream) error {
	var q findRequest
	if err := s.Receive(&q); err != nil {
		return err
	}
	return s.Send(i.describe(ctx, q.Name))
}

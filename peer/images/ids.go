package images

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/runtime"
)

// A job pins an image from no registry by the ID that it has on one node. If that node dies, the others have to recognize their own image
// by that ID. So each receiver exchanges IDs with its source. If its ID is new to the source, it tells all nodes. A node that does not have
// the image yet learns the ID later, from its own source.

// idsRequest tells a node the IDs of an image.
type idsRequest struct {
	Name string   `json:"name"` // a name with an ID that the node probably knows
	IDs  []string `json:"ids"`
}

// idsResponse has the IDs that the node knew for the image before the request. It has none if the node lacks the image.
type idsResponse struct {
	IDs []string `json:"ids,omitempty"`
}

// exchangeIDs makes the IDs of an image that has just come from source known to all nodes that have it. Failures are only logged, since
// the image is usable here.
func (i *Images) exchangeIDs(ctx context.Context, image runtime.Image, source Source) {
	isPinnedByID := len(image.Digests) == 0 && image.Arch != ""
	if !isPinnedByID || source.Content == "" { // a node that sends no content does not know the protocol
		return
	}

	q := idsRequest{Name: "image@" + source.ID, IDs: image.IDs()}
	known := i.sendIDs(ctx, source.Node, q)
	if err := i.cfg.Engine.AddImageIDs(ctx, image.ID, known); err != nil {
		i.cfg.Log.WithError(err).WithField("image", image.ID).Warn("failed to store the IDs that other nodes use for an image")
	}
	if slices.Contains(known, image.ID) {
		return
	}

	var telling errgroup.Group
	telling.SetLimit(maxFindRequests)
	for _, node := range i.cfg.Nodes("") {
		telling.Go(func() error {
			i.sendIDs(ctx, node, q)
			return nil
		})
	}
	_ = telling.Wait() // no call fails
}

// sendIDs tells a node the IDs of an image, and returns those that it knew before.
func (i *Images) sendIDs(ctx context.Context, node peer.ID, q idsRequest) []string {
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()

	var response idsResponse
	if err := i.cfg.Tunnel.Request(ctx, node, frameLimits, idsProtocol, q, &response); err != nil {
		i.cfg.Log.WithError(err).WithField("peer", node).Debug("failed to send image IDs to a node")
		return nil
	}
	return response.IDs
}

func (i *Images) serveIDs(ctx context.Context, s *p2p.Stream) error {
	var q idsRequest
	if err := s.Receive(&q); err != nil {
		return err
	}

	image, err := i.cfg.Engine.FindImage(ctx, q.Name)
	if err != nil {
		return s.Send(idsResponse{})
	}
	if err := i.cfg.Engine.AddImageIDs(ctx, image.ID, q.IDs); err != nil {
		return err
	}
	return s.Send(idsResponse{IDs: image.IDs()})
}

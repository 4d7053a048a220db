package requests

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/runtime"
)

// composeWait is how long a node may take to find out what docker compose has there. It is more than a
// runtime.ComposeDriver takes.
const composeWait = 4 * time.Second

// composePerFrame is how many containers of docker compose one response lists, so that it fits into a frame.
const composePerFrame = 50

// NodeCompose lists the containers of docker compose on a node, see api.Service.
func (rq *Requests) NodeCompose(ctx context.Context, id string) ([]api.ComposeContainer, error) {
	list := func(resp rpc.ComposeResponse) []api.ComposeContainer { return resp.Containers }
	return rq.state.ListFrom(ctx, id, rpc.Compose.Allow(composeWait), list)
}

// serveCompose sends the containers that docker compose has on this machine.
func (rq *Requests) serveCompose(
	ctx context.Context, _ rpc.Empty, send func(rpc.ComposeResponse) error,
) (last rpc.ComposeResponse, _ error) {
	ctx, cancel := context.WithTimeout(ctx, composeWait)
	defer cancel()
	for _, driver := range rq.state.Drivers {
		d, ok := driver.(runtime.ComposeDriver)
		if !ok {
			continue
		}
		all, err := d.ComposeContainers(ctx)
		if err != nil {
			return last, api.Errorf(api.NodeUnreachable, "node %s: %v", rq.cfg.Name, err)
		}
		for some := range slices.Chunk(all, composePerFrame) {
			if err := send(rpc.ComposeResponse{Containers: some}); err != nil {
				return last, err
			}
		}
	}
	return last, nil
}

package requests

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/runtime"
)

// composeWait is how long a node may take to find out what docker compose has there. It is more than a
// runtime.ComposeDriver takes.
const composeWait = 4 * time.Second

// composePerFrame is how many containers of docker compose one answer lists, so that it fits into a message.
const composePerFrame = 50

// NodeCompose lists the containers of docker compose on a node, see api.Service.
func (p *Requests) NodeCompose(ctx context.Context, id string) ([]api.ComposeContainer, error) {
	out, err := listFrom(ctx, p, id, rpc.Question{Op: "compose", Work: composeWait}, func(a rpc.Answer) []api.ComposeContainer { return a.Compose })
	if api.CodeOf(err) == api.BadRequest { // it does not know the question
		return nil, api.Errorf(api.NotSupported, "node %s runs an older orch, which cannot say what docker compose has there", id)
	}
	return out, err
}

// ownCompose sends what docker compose has on this machine.
func (p *Requests) ownCompose(ctx context.Context, send func([]api.ComposeContainer) error) error {
	ctx, cancel := context.WithTimeout(ctx, composeWait)
	defer cancel()
	for _, driver := range p.Drivers {
		d, ok := driver.(runtime.ComposeDriver)
		if !ok {
			continue
		}
		all, err := d.ComposeContainers(ctx)
		if err != nil {
			return api.Errorf(api.NodeUnreachable, "node %s: %v", p.Config.Name, err)
		}
		for some := range slices.Chunk(all, composePerFrame) {
			if err := send(some); err != nil {
				return err
			}
		}
	}
	return nil
}

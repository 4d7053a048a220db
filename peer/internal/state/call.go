package state

import (
	"context"
	"sync"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// ListFrom calls the node of that id or name, and joins the lists in its responses.
func ListFrom[Resp, T any](ctx context.Context, s *State, name string, op rpc.Op[rpc.Empty, Resp], list func(Resp) []T) ([]T, error) {
	n, err := status.FindNode(s.View(), name)
	if err != nil {
		return nil, err
	}
	out := []T{}
	err = op.Stream(ctx, s.RPC, n.ID, rpc.Empty{}, func(resp Resp) error {
		out = append(out, list(resp)...)
		return nil
	})
	return out, err
}

// ListFromAll calls all live nodes at the same time, this one included, and joins the lists in their responses in any order. The lists
// of nodes that do not respond are missing.
func ListFromAll[Req, Resp, T any](ctx context.Context, s *State, op rpc.Op[Req, Resp], req Req, list func(Resp) []T) (out []T) {
	var mu sync.Mutex // guards out
	var calls sync.WaitGroup
	for _, id := range append(s.Alive(), string(s.ID)) {
		calls.Go(func() {
			err := op.Stream(ctx, s.RPC, api.NodeID(id), req, func(resp Resp) error {
				mu.Lock()
				defer mu.Unlock()
				out = append(out, list(resp)...)
				return nil
			})
			if err != nil {
				s.Log.WithError(err).WithField("node", id).Debugf("request %q to a node failed", op)
			}
		})
	}
	calls.Wait()
	return out
}

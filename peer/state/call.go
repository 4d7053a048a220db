package state

import (
	"context"
	"sync"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// ListFrom calls the node of that id or name with an empty request, and joins the lists in its responses.
func (s *State) ListFrom[Req, Resp, T any](ctx context.Context, name string, op rpc.Op[Req, Resp], list func(Resp) []T) ([]T, error) {
	n, err := status.FindNode(s.View(), name)
	if err != nil {
		return nil, err
	}
	out := []T{}
	var empty Req
	err = op.Stream(ctx, s.RPC, n.ID, empty, func(resp Resp) error {
		out = append(out, list(resp)...)
		return nil
	})
	return out, err
}

// ListFromAll calls all live nodes at the same time, this one included, and joins the lists in their responses in any order. The lists
// of nodes that do not respond are missing.
func (s *State) ListFromAll[Req, Resp, T any](ctx context.Context, op rpc.Op[Req, Resp], req Req, list func(Resp) []T) []T {
	out, _ := s.CollectFromAll(ctx, op, req, list) // the failure is logged
	return out
}

// CollectFromAll is [State.ListFromAll] for callers that must know whether the list is complete. It also returns the error of a node that
// has failed.
func (s *State) CollectFromAll[Req, Resp, T any](
	ctx context.Context, op rpc.Op[Req, Resp], req Req, list func(Resp) []T,
) (out []T, failure error) {
	var mu sync.Mutex // guards the results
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

			if err != nil {
				mu.Lock()
				defer mu.Unlock()
				failure = err
			}
		})
	}
	calls.Wait()
	return out, failure
}

package requests

import (
	"context"
	"sync"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// listFrom calls the node of that id or name, and joins the lists in its responses.
func listFrom[Resp, T any](ctx context.Context, rq *Requests, name string, op rpc.Op[rpc.Empty, Resp], list func(Resp) []T) ([]T, error) {
	n, err := rq.Node(ctx, name)
	if err != nil {
		return nil, err
	}
	out := []T{}
	err = op.Stream(ctx, rq.state.RPC, n.ID, rpc.Empty{}, func(resp Resp) error {
		out = append(out, list(resp)...)
		return nil
	})
	return out, err
}

// listFromAll calls all live nodes at the same time, this one included, and joins the lists in their responses in any order. The lists
// of nodes that do not respond are missing.
func listFromAll[Req, Resp, T any](ctx context.Context, rq *Requests, op rpc.Op[Req, Resp], req Req, list func(Resp) []T) (out []T) {
	var mu sync.Mutex // guards out
	var calls sync.WaitGroup
	for _, id := range append(rq.state.Alive(), string(rq.state.ID)) {
		calls.Go(func() {
			err := op.Stream(ctx, rq.state.RPC, api.NodeID(id), req, func(resp Resp) error {
				mu.Lock()
				defer mu.Unlock()
				out = append(out, list(resp)...)
				return nil
			})
			if err != nil {
				rq.log.WithError(err).WithField("node", id).Debugf("a node does not answer the question %q", op)
			}
		})
	}
	calls.Wait()
	return out
}

// volumesIn is the list function of listFromAll for responses with volumes.
func volumesIn(resp rpc.VolumesResponse) []api.VolumeCopy { return resp.Volumes }

// orZero returns *v, or the zero value for a field that a response lacks.
func orZero[T any](v *T) (out T) {
	if v != nil {
		out = *v
	}
	return out
}

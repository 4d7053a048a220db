package requests

import (
	"context"
	"sync"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// listFrom asks the node of that id or name, and joins the lists in its answers.
func listFrom[T any](ctx context.Context, p *Requests, name string, q rpc.Question, list func(rpc.Answer) []T) ([]T, error) {
	n, err := p.Node(ctx, name)
	if err != nil {
		return nil, err
	}
	out := []T{}
	err = p.Ask(ctx, n.ID, q, func(a rpc.Answer) error {
		out = append(out, list(a)...)
		return nil
	})
	return out, err
}

// oneFrom asks a node for one thing, which may be missing in its answer.
func oneFrom[T any](ctx context.Context, p *Requests, node api.NodeID, q rpc.Question, get func(rpc.Answer) *T) (one T, err error) {
	err = p.Ask(ctx, node, q, func(a rpc.Answer) error {
		if v := get(a); v != nil {
			one = *v
		}
		return nil
	})
	return one, err
}

// listFromAll asks all live nodes at the same time, this one included, and joins the lists in their answers in
// any order. The lists of nodes that do not answer are missing.
func listFromAll[T any](ctx context.Context, p *Requests, q rpc.Question, list func(rpc.Answer) []T) (out []T) {
	var mu sync.Mutex // guards out
	var asking sync.WaitGroup
	for _, id := range append(p.Core.Alive(), string(p.ID)) {
		asking.Go(func() {
			err := p.Ask(ctx, api.NodeID(id), q, func(a rpc.Answer) error {
				mu.Lock()
				defer mu.Unlock()
				out = append(out, list(a)...)
				return nil
			})
			if err != nil {
				p.Log.WithError(err).WithField("node", id).Debugf("a node does not answer the question %q", q.Op)
			}
		})
	}
	asking.Wait()
	return out
}

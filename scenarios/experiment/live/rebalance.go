package live

import (
	"context"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

// rebalance has a node move tasks, once it sees all nodes ready that are up. It returns when no move is left.
func (x *run) rebalance(ctx context.Context) error {
	x.expectDuplicates()
	return x.ask(ctx, func(c api.Service) error {
		nodes, err := c.Nodes(ctx)
		if err != nil {
			return err
		}
		for _, n := range nodes {
			up := slices.ContainsFunc(x.cluster().Nodes, func(o *results.Node) bool { return o.Name == n.Name && o.Up() })
			away := n.Status == api.NodeStarting || n.Status == api.NodeFailed || n.Status == api.NodeRestarting
			if up && (away || !n.Reachable) {
				return fmt.Errorf("%s has not rejoined yet", n.Name)
			}
		}
		return c.Rebalance(ctx, api.RebalanceOptions{}, func(api.TaskMove) error { return nil })
	})
}

package monitorcmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

const (
	suggestAfter = time.Hour       // for how long a node has to be empty before orch status suggests a rebalance
	suggestWait  = 5 * time.Second // how long orch status waits for the plan
)

// suggestRebalance returns the lines with which orch status suggests a rebalance, or "". It does so if that would move tasks to a node
// that has long been empty. A suggestion is no alert, so a failure to make one is no error.
func suggestRebalance(ctx context.Context, c cli.Client, nodes []api.Node) string {
	empty := slices.DeleteFunc(slices.Clone(nodes), func(n api.Node) bool {
		return n.EmptySince.IsZero() || n.SeenAt.Sub(n.EmptySince) < suggestAfter
	})
	if len(empty) == 0 {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, suggestWait)
	defer cancel()
	rebalancer, err := cli.As[api.Rebalancer](c)
	if err != nil {
		return ""
	}
	moves, _ := rebalancer.PlanRebalance(ctx, api.RebalanceOptions{})
	for _, n := range empty {
		if slices.ContainsFunc(moves, func(m api.TaskMove) bool { return m.To == n.ID }) {
			return fmt.Sprintf("\nSuggestion:\n  node %s has been empty for %s, and tasks of fuller nodes could move there\n"+
				"      orch rebalance --dry-run\n", output.Clean(n.Name), output.Span(n.SeenAt.Sub(n.EmptySince)))
		}
	}
	return ""
}

package monitor

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// suggestAfter is for how long a node has to be empty before orch status suggests a rebalance.
const suggestAfter = time.Hour

// suggestRebalance returns the lines with which orch status suggests a rebalance, or "". It does so if that would spread a service that
// runs on one node, or move tasks to a node that has long been empty. A suggestion is no alert.
func suggestRebalance(ctx context.Context, c console.Client, nodes []api.Node, jobs []api.Job) string {
	const lines = "\nSuggestion:\n  %s\n      orch rebalance --dry-run\n"
	empty := slices.DeleteFunc(slices.Clone(nodes), func(n api.Node) bool {
		return n.EmptySince.IsZero() || n.SeenAt.Sub(n.EmptySince) < suggestAfter
	})
	if len(empty) == 0 && !slices.ContainsFunc(jobs, jobview.IsOnOneNode) {
		return ""
	}

	moves := jobview.PlannedMoves(ctx, c)
	for _, n := range empty {
		if slices.ContainsFunc(moves, func(m api.TaskMove) bool { return m.To == n.ID }) {
			return fmt.Sprintf(lines, fmt.Sprintf("node %s has been empty for %s and could take tasks from busier nodes",
				output.Clean(n.Name), output.Span(n.SeenAt.Sub(n.EmptySince))))
		}
	}
	for _, job := range jobs {
		if why := jobview.WhySpread(job, moves); why != "" {
			return fmt.Sprintf(lines, why)
		}
	}
	return ""
}

package job

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// worstFirst is the order in which orch explain --without lists tasks.
var worstFirst = []api.Fate{api.FateDown, api.FateCompetes, api.FatePreempted, api.FateUnknown, api.FateEnds, api.FateMoves}

// runWithout runs orch explain --without.
func (e *explainCommand) runWithout(cmd *cobra.Command, args []string) error {
	if len(args) > 0 || e.all || len(e.without) > 1 || e.without[0] == "" {
		return exit.Usagef("--without requires exactly one node, and no job or --all; usage: %s --without NODE", cmd.CommandPath())
	}
	return cli.WithClient(e.env, cmd, func(ctx context.Context, c console.Client) error { // the search for images may take long
		loss, err := c.NodeLoss(ctx, e.without[0])
		if err != nil {
			return fmt.Errorf("cannot predict the effect of losing node %s: %w", e.without[0], err)
		}
		if e.format == "json" || e.format == "ndjson" {
			return output.PrintJSON(e.env.Stdout, loss)
		}
		return e.printLines(lossLines(loss, e.width()))
	})
}

// lossLines returns a summary of loss, a table of its tasks that is fitted to width, and a line for each node that it overfills.
func lossLines(loss api.NodeLoss, width int) []string {
	if len(loss.Tasks) == 0 {
		return []string{fmt.Sprintf("If %s failed now, no task would be affected.", loss.NodeName)}
	}
	tasks := slices.SortedStableFunc(slices.Values(loss.Tasks), func(a, b api.TaskFate) int {
		return slices.Index(worstFirst, a.Fate) - slices.Index(worstFirst, b.Fate)
	})
	table := &output.Table{Header: []string{"TASK", "FATE", "LACKS", "WHY"}}
	count := map[api.Fate]int{}
	for _, t := range tasks {
		table.Add(t.Task, string(t.Fate), cmp.Or(string(t.Lacks), "-"), t.Reason)
		count[t.Fate]++
	}
	lines := []string{fmt.Sprintf("If %s failed now, %s would stay down, %d would compete for capacity, and %d would move.",
		loss.NodeName, output.Count(count[api.FateDown], "task"), count[api.FateCompetes], count[api.FateMoves])}
	if n := count[api.FatePreempted]; n > 0 {
		lines = append(lines, output.Count(n, "task")+" on other nodes would be preempted by higher-priority tasks.")
	}
	if n := count[api.FateUnknown]; n > 0 {
		lines = append(lines, "The outcome for "+output.Count(n, "task")+" is unknown.")
	}
	for _, n := range loss.Overfilled {
		lines = append(lines, fmt.Sprintf("%s would run out of memory: about %s needed, capacity %s.", n.NodeName, n.Use, n.Capacity))
	}
	return slices.Concat(lines, []string{""}, table.Fit(width))
}

package node

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

type rebalanceCommand struct {
	env     *console.Env
	format  cli.FormatFlags
	options api.RebalanceOptions
	dryRun  bool
}

// NewRebalanceCommand returns the command orch rebalance.
func NewRebalanceCommand(env *console.Env) *cobra.Command {
	r := &rebalanceCommand{env: env}
	cmd := &cobra.Command{
		Use:        "rebalance",
		SuggestFor: []string{"balance"},
		Args:       cli.NoArguments,
		Short:      "Rebalance tasks across nodes, for example after a node returns",
		Long: `Move tasks to free capacity for pending tasks, to keep replicas apart, and to balance the load.
For the load, a task moves if another node scores at least 0.03 higher than its current node.

One task per job moves at a time. As in an update, the old instance keeps serving until the new
instance has been running and healthy for --update-monitor. If the new instance fails, the old
instance keeps running. A service with one replica and no ports or domains stops first, and returns
if it fails on its new node.

Batch tasks, global jobs, tasks with data or host ports, and jobs with stop-first or freeze are
never moved. Use --dry-run to see the reasons. After Ctrl-C, moves in progress still finish.

The exit code is 6 if a move fails.`,
		Example: `  orch rebalance --dry-run
  orch rebalance --max 5`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("max") && r.options.Max < 1 {
				return exit.Usagef("--max %d: must be at least 1", r.options.Max)
			}
			if r.dryRun {
				return cli.WithTimeout(env, cmd, r.plan)
			}
			return cli.WithClient(env, cmd, r.move)
		},
	}
	cmd.Flags().BoolVar(&r.dryRun, "dry-run", false, "list the moves with both scores, and the tasks that cannot move; change nothing")
	cmd.Flags().IntVar(&r.options.Max, "max", 0, "move at most `N` tasks, choosing the largest improvements")
	return cli.WithFormat[api.TaskMove](env, cmd, &r.format, "table")
}

// nothingToMove is what the command says if no move is left.
const nothingToMove = "nothing to move: no movable task has a significantly better node"

// plan prints the moves, and the tasks that stay.
func (r *rebalanceCommand) plan(ctx context.Context, c console.Client) error {
	all, err := c.PlanRebalance(ctx, r.options)
	if err != nil {
		return fmt.Errorf("cannot rebalance: %w", err)
	}
	if !slices.ContainsFunc(all, func(m api.TaskMove) bool { return m.State == api.MovePlanned }) {
		r.env.Report().Notef("%s", nothingToMove)
	}
	if r.format.Format != "table" {
		return r.print(all)
	}
	moves := slices.DeleteFunc(slices.Clone(all), func(m api.TaskMove) bool { return m.State == api.MoveStays })
	if err := r.print(moves); err != nil {
		return err
	}
	lines := stayLines(all)
	if len(lines) == 0 {
		return nil
	}
	if len(moves) > 0 {
		fmt.Fprintln(r.env.Stdout)
	}
	_, err = fmt.Fprint(r.env.Stdout, "Cannot move:\n"+strings.Join(lines, ""))
	return err
}

// stayLines returns a line for those tasks of one job that follow each other in all, and stay for the same reason.
func stayLines(all []api.TaskMove) (lines []string) {
	for i := 0; i < len(all); {
		first, n := all[i], 0
		for ; i < len(all) && all[i].State == first.State && all[i].Job == first.Job && all[i].Reason == first.Reason; i++ {
			n++
		}
		what := first.Task
		if n > 1 {
			what = fmt.Sprintf("%d tasks of %s", n, first.Job)
		}
		if first.State == api.MoveStays {
			lines = append(lines, "  "+output.Clean(what+": "+first.Reason)+"\n")
		}
	}
	return lines
}

// move makes the moves, says how each goes, and then prints those that have ended.
func (r *rebalanceCommand) move(ctx context.Context, c console.Client) error {
	ended, begun := []api.TaskMove{}, false
	err := c.Rebalance(ctx, r.options, func(m api.TaskMove) error {
		line := fmt.Sprintf("%s: %s from %s to %s", m.Task, m.State, m.FromName, m.ToName)
		if m.State == api.MoveFailed {
			line = fmt.Sprintf("%s: not moved to %s: %s", m.Task, m.ToName, m.Reason)
		}
		r.env.Report().Notef("%s", line)
		begun = true
		if m.State != api.MoveBegun {
			ended = append(ended, m)
		}
		return nil
	})
	switch {
	case err != nil && begun:
		r.env.Report().Notef("Moves in progress will finish. To move the remaining tasks: orch rebalance")
		return fmt.Errorf("the rebalance was interrupted: %w", err)
	case err != nil:
		return fmt.Errorf("cannot rebalance: %w", err)
	case !begun:
		r.env.Report().Notef("%s", nothingToMove)
	}
	err = r.print(ended)
	if err == nil && slices.ContainsFunc(ended, func(m api.TaskMove) bool { return m.State == api.MoveFailed }) {
		return exit.Status(exit.Failed)
	}
	return err
}

// print prints moves, but no table without rows.
func (r *rebalanceCommand) print(moves []api.TaskMove) error {
	if len(moves) == 0 && (r.format.Format == "table" || r.format.Format == "wide") {
		return nil
	}
	hasReason := slices.ContainsFunc(moves, func(m api.TaskMove) bool { return m.Reason != "" && m.State != api.MoveFailed })
	ifMoves := func(cell func(api.TaskMove) string) func(api.TaskMove) string {
		return func(m api.TaskMove) string {
			if m.State == api.MoveStays {
				return "-"
			}
			return cell(m)
		}
	}
	return output.Printer[api.TaskMove]{
		Name: func(m api.TaskMove) string { return m.Task },
		Columns: []output.Column[api.TaskMove]{
			{Head: "TASK", Key: "task", Cell: func(m api.TaskMove) string { return m.Task }},
			{Head: "FROM", Key: "from", Cell: func(m api.TaskMove) string { return m.FromName }},
			{Head: "SCORE", Key: "from_score", Cell: ifMoves(func(m api.TaskMove) string { return fmt.Sprintf("%.3f", m.FromScore) })},
			{Head: "TO", Key: "to", Cell: ifMoves(func(m api.TaskMove) string { return m.ToName })},
			{Head: "SCORE", Key: "to_score", Cell: ifMoves(func(m api.TaskMove) string { return fmt.Sprintf("%.3f", m.ToScore) })},
			{Head: "STATE", Key: "state", State: true, Cell: func(m api.TaskMove) string { return string(m.State) }},
			{Head: "REASON", Key: "reason", Wide: !hasReason, Whole: true, Cell: func(m api.TaskMove) string { return m.Reason }},
		},
	}.PrintAll(r.env.Stdout, r.format.Options, moves)
}

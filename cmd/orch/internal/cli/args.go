package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// NoArguments is a [cobra.PositionalArgs] that returns a usage error for any argument.
func NoArguments(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return exit.Usagef("%s: unexpected argument %q", cmd.CommandPath(), args[0])
	}
	return nil
}

// OneName is a [cobra.PositionalArgs] that requires exactly one argument.
func OneName(cmd *cobra.Command, names []string) error {
	if len(names) != 1 {
		return exit.Usagef("expected exactly one name; usage: %s", cmd.UseLine())
	}
	return nil
}

// SomeNames is a [cobra.PositionalArgs] that requires at least one argument.
func SomeNames(cmd *cobra.Command, names []string) error {
	if len(names) == 0 {
		return exit.Usagef("missing name; usage: %s", cmd.UseLine())
	}
	return nil
}

// JobNames is a [cobra.PositionalArgs] that requires at least one argument, and that all are valid and distinct job names.
func JobNames(cmd *cobra.Command, names []string) error {
	if len(names) == 0 {
		return exit.Usagef("missing job name; usage: %s JOB...", cmd.CommandPath())
	}
	return console.EachOnce(names, console.CheckJobName)
}

// TaskOrJob checks that name is a task ID or a job name, and returns it. The task of a global job may also be given as JOB.NODE,
// such as agent.n1: TaskOrJob then asks the cluster for that node and returns the task's ID. Anything else is a usage error.
func TaskOrJob(env *console.Env, cmd *cobra.Command, name string) (string, error) {
	if console.IsTask(name) || api.ValidJobName(name) {
		return name, nil
	}
	id := api.TaskID{}
	if job, node, ok := strings.Cut(name, "."); ok && api.ValidJobName(job) && node != "" {
		err := WithTimeout(env, cmd, func(ctx context.Context, c console.Client) error {
			n, err := c.Node(ctx, node)
			id = api.TaskID{Job: job, Index: api.NodeIndex(n.ID)}
			return err
		})
		if err == nil {
			return id.String(), nil
		}
	}
	return "", console.HintAtCapitals(exit.Usagef("invalid job or task name %.80q: expected a name such as web or web.0", name), name)
}

// NodeNames is a [cobra.PositionalArgs] that requires at least one argument, and that none is empty.
func NodeNames(cmd *cobra.Command, names []string) error {
	if slices.Contains(names, "") {
		return exit.Usagef("node name must not be empty")
	}
	if len(names) == 0 {
		return exit.Usagef("missing node name; usage: %s NODE...", cmd.CommandPath())
	}
	return nil
}

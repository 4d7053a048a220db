package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// NoArguments is a [cobra.PositionalArgs] that returns a usage error for any argument.
func NoArguments(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return exit.Usagef("%s takes no %q", cmd.CommandPath(), args[0])
	}
	return nil
}

// Parent adds subcommands to cmd and returns it. Run by itself, cmd prints its help, and refuses any argument as an unknown command.
func Parent(cmd *cobra.Command, below ...*cobra.Command) *cobra.Command {
	cmd.Args, cmd.RunE = NoSuchCommand, func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	cmd.AddCommand(below...)
	return cmd
}

// OneName is a [cobra.PositionalArgs] that requires exactly one argument.
func OneName(cmd *cobra.Command, names []string) error {
	if len(names) != 1 {
		return exit.Usagef("one name is needed: %s", cmd.UseLine())
	}
	return nil
}

// SomeNames is a [cobra.PositionalArgs] that requires at least one argument.
func SomeNames(cmd *cobra.Command, names []string) error {
	if len(names) == 0 {
		return exit.Usagef("a name is missing: %s", cmd.UseLine())
	}
	return nil
}

// JobNames is a [cobra.PositionalArgs] that requires at least one argument, and that all are valid and distinct job names.
func JobNames(cmd *cobra.Command, names []string) error {
	if len(names) == 0 {
		return exit.Usagef("the name of a job is missing: %s JOB...", cmd.CommandPath())
	}
	return EachOnce(names, CheckJobName)
}

// EachOnce calls check for each name and returns the first error. A name that is given twice is a usage error.
func EachOnce(names []string, check func(string) error) error {
	seen := map[string]bool{}
	for _, name := range names {
		if err := check(name); err != nil {
			return err
		}
		if seen[name] {
			return exit.Usagef("%s is given twice", name)
		}
		seen[name] = true
	}
	return nil
}

// CheckJobName returns a usage error unless name is a valid job name. Commands check that early, since names become parts of URLs.
func CheckJobName(name string) error {
	if api.ValidJobName(name) {
		return nil
	}
	if id, err := api.ParseTaskID(name); err == nil {
		return exit.Usagef("%s is a task; its job is %s", name, id.Job)
	}
	return noCapitals(exit.Usagef("%.80q is not the name of a job", name), name)
}

// noCapitals returns err, with a hint if name would be a valid job name or task ID in lower case.
func noCapitals(err *exit.UsageError, name string) error {
	if small := strings.ToLower(name); small != name && (IsTask(small) || api.ValidJobName(small)) {
		err.Hint = "names of jobs have no capitals: did you mean " + small + "?"
	}
	return err
}

// IsTask reports whether name has the form of a task ID, such as web.0 or web.0@2.
func IsTask(name string) bool {
	_, err := api.ParseTaskID(name)
	return err == nil
}

// TaskOrJob checks that name is a task ID or a job name, and returns it. The task of a global job may also be given as JOB.NODE,
// such as agent.n1: TaskOrJob then asks the cluster for that node and returns the task's ID. Anything else is a usage error.
func TaskOrJob(env *Env, cmd *cobra.Command, name string) (string, error) {
	if IsTask(name) || api.ValidJobName(name) {
		return name, nil
	}
	id := api.TaskID{}
	if job, node, ok := strings.Cut(name, "."); ok && api.ValidJobName(job) && node != "" {
		err := WithTimeout(env, cmd, func(ctx context.Context, c Client) error {
			n, err := c.Node(ctx, node)
			id = api.TaskID{Job: job, Index: api.NodeIndex(n.ID)}
			return err
		})
		if err == nil {
			return id.String(), nil
		}
	}
	return "", noCapitals(exit.Usagef("%.80q is neither a job nor a task (web is a job, web.0 a task of it)", name), name)
}

// NodeNames is a [cobra.PositionalArgs] that requires at least one argument, and that none is empty.
func NodeNames(cmd *cobra.Command, names []string) error {
	for _, name := range names {
		if name == "" {
			return exit.Usagef("the name of a node is empty")
		}
	}
	if len(names) == 0 {
		return exit.Usagef("the name of a node is missing: %s NODE...", cmd.CommandPath())
	}
	return nil
}

package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// NoArguments refuses arguments.
func NoArguments(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return exit.Usagef("%s takes no %q", cmd.CommandPath(), args[0])
	}
	return nil
}

// Parent returns a command that only has others below it.
func Parent(cmd *cobra.Command, below ...*cobra.Command) *cobra.Command {
	cmd.Args, cmd.RunE = NoSuchCommand, func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	cmd.AddCommand(below...)
	return cmd
}

// OneName wants one name.
func OneName(cmd *cobra.Command, names []string) error {
	if len(names) != 1 {
		return exit.Usagef("one name is needed: %s", cmd.UseLine())
	}
	return nil
}

// SomeNames wants one or more names.
func SomeNames(cmd *cobra.Command, names []string) error {
	if len(names) == 0 {
		return exit.Usagef("a name is missing: %s", cmd.UseLine())
	}
	return nil
}

// JobNames wants one or more names of jobs.
func JobNames(cmd *cobra.Command, names []string) error {
	if len(names) == 0 {
		return exit.Usagef("the name of a job is missing: %s JOB...", cmd.CommandPath())
	}
	return EachOnce(names, CheckJobName)
}

// EachOnce checks names, and refuses a name that is given twice.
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

// CheckJobName refuses what cannot name a job. Names become parts of URLs.
func CheckJobName(name string) error {
	if api.ValidJobName(name) {
		return nil
	}
	if id, err := api.ParseTaskID(name); err == nil {
		return exit.Usagef("%s is a task; its job is %s", name, id.Job)
	}
	return noCapitals(exit.Usagef("%.80q is not the name of a job", name), name)
}

// noCapitals adds a hint to an error about a name that would be good in small letters.
func noCapitals(err *exit.UsageError, name string) error {
	if small := strings.ToLower(name); small != name && (IsTask(small) || api.ValidJobName(small)) {
		err.Hint = "names of jobs have no capitals: did you mean " + small + "?"
	}
	return err
}

func IsTask(name string) bool {
	_, err := api.ParseTaskID(name)
	return err == nil
}

// TaskOrJob returns the id of a task, or the name of a job. The task of a global job can be given with the
// name of its node, as in agent.n1.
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

// NodeNames wants one or more names of nodes.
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

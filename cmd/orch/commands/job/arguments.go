package job

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// projectFlag adds to cmd the flag --project, with a help text of its own.
func projectFlag(env *console.Env, cmd *cobra.Command, to *string, usage string) {
	cli.ProjectFlag(env, cmd, to)
	cmd.Flags().Lookup("project").Usage = usage
}

// resolveNames returns the jobs or tasks that args mean. With a project, they are its services, and no arguments mean all its jobs.
// Without one, they may be services of the Compose file in this directory.
func resolveNames(env *console.Env, cmd *cobra.Command, project string, args []string) ([]string, error) {
	if project == "" {
		return cli.ResolveServices(env, cmd, args), nil
	}

	c, err := cli.Dial(env, cmd)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return console.InProject(cmd.Context(), c, project, args)
}

// resolveJobs is [resolveNames] for a command that needs at least one job, and takes no tasks.
func resolveJobs(env *console.Env, cmd *cobra.Command, project string, args []string) ([]string, error) {
	names, err := resolveNames(env, cmd, project, args)
	if err != nil {
		return nil, err
	}
	return names, hintAtAllServices(env, cmd, cli.JobNames(cmd, names))
}

// hintAtAllServices returns err. If that is a usage error without a hint, and cmd names nothing in the directory of a project, it gets a
// hint at --project: docker compose would have taken all services.
func hintAtAllServices(env *console.Env, cmd *cobra.Command, err error) error {
	usage, isUsage := errors.AsType[*exit.UsageError](err)
	namesSomething := cmd.Flags().NArg() > 0 || cmd.Flags().Changed("project")
	if !isUsage || usage.Hint != "" || namesSomething {
		return err
	}

	if project := cli.LocalProject(cmd.Context(), env); project != "" {
		usage.Hint = fmt.Sprintf("for all services of the project %s: %s", project, cli.CommandLine(cmd, "-p", project))
	}
	return err
}

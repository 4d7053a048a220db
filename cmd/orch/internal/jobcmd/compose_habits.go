package jobcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// referToCompose has cmd name the right command, if it is used in the directory of a project as docker compose would be. The result
// of cmd stays that of docker.
func referToCompose(env *console.Env, cmd *cobra.Command) {
	run := cmd.RunE
	switch cmd.CommandPath() {
	case "orch run":
		completeLike(env, cmd)
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			warnOfServiceAsImage(env, cmd, args)
			return run(cmd, args)
		}
	case "orch start":
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			warnOfStartInProject(env, cmd)
			return run(cmd, args)
		}
	case "orch logs", "orch stop", "orch restart", "orch rm", "orch rollback", "orch history":
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			err := run(cmd, args)
			if len(args) == 0 && !cmd.Flags().Changed("project") {
				hintAtAllServices(env, cmd, err)
			}
			return err
		}
	}
}

// hintAtAllServices gives err, with which cmd has ended without arguments, a hint at the command that needs none. It leaves alone errors
// that are not about the usage, or that have a hint.
func hintAtAllServices(env *console.Env, cmd *cobra.Command, err error) {
	var usage *exit.UsageError
	if !errors.As(err, &usage) || usage.Hint != "" {
		return
	}
	if project := cli.LocalProject(cmd.Context(), env); project != "" {
		usage.Hint = fmt.Sprintf("for all services of the project %s: %s", project, cli.CommandLine(cmd, "-p", project))
	}
}

// warnOfServiceAsImage prints a warning if the image in args, the arguments of orch run, is the name of a service in this directory.
func warnOfServiceAsImage(env *console.Env, cmd *cobra.Command, args []string) {
	hasImage := len(args) > 0 && !cmd.Flags().Changed("like") && cmd.Flag("driver").Value.String() == "docker"
	if !hasImage || strings.ContainsAny(args[0], ":/") {
		return
	}
	if !slices.Contains(cli.FileServices(cmd.Context(), compose.Source{Environ: env.Environ()}), args[0]) {
		return
	}
	env.Report().Warnf("%s is taken as the name of an image, as with docker run. For the service of the Compose file: %s",
		args[0], composeRunLine(cmd, args))
}

// composeRunLine returns the command line of orch compose run for that of orch run. FLAGS stands for the other flags, whose values may be
// secret.
func composeRunLine(cmd *cobra.Command, args []string) string {
	line := []string{"orch compose run"}
	hasOthers := false
	cmd.Flags().Visit(func(f *pflag.Flag) {
		switch f.Name {
		case "rm", "detach", "dry-run":
			line = append(line, "--"+f.Name)
		case "interactive", "tty": // it has these by default
		default:
			hasOthers = true
		}
	})
	if hasOthers {
		line = append(line, "FLAGS")
	}
	line = append(line, output.Texts(args, cli.ShellWord)...)
	return strings.Join(line, " ")
}

// warnOfStartInProject prints a warning if orch start is typed without flags in the directory of a project.
func warnOfStartInProject(env *console.Env, cmd *cobra.Command) {
	if cmd.Flags().NFlag() > 0 || !env.IsTerminal(env.Stderr) {
		return
	}
	if project := cli.LocalProject(cmd.Context(), env); project != "" {
		env.Report().Warnf("this makes the machine a node. For the services of the project %s: orch compose start", project)
	}
}

// warnOfOtherProjects prints a warning if this is the directory of a project, and tasks has some that do not belong to it.
func warnOfOtherProjects(ctx context.Context, env *console.Env, c console.Client, tasks []output.Item[api.Task]) {
	project := cli.LocalProject(ctx, env)
	if project == "" {
		return
	}
	own, err := console.InProject(ctx, c, project, nil)
	if err != nil && api.CodeOf(err) != api.JobNotFound {
		return
	}
	if slices.ContainsFunc(tasks, func(t output.Item[api.Task]) bool { return !slices.Contains(own, t.Value.Job) }) {
		env.Report().Warnf("these are the tasks of the whole cluster. For those of the project %s: orch compose ps", project)
	}
}

// completeLike has a shell offer for --like of cmd the services of the Compose file, deployed or not, and the jobs of the cluster.
func completeLike(env *console.Env, cmd *cobra.Command) {
	if env.NoCompletion {
		return
	}
	complete := func(cmd *cobra.Command, _ []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		services := cli.CompleteServices(cmd.Context(), compose.Source{Environ: env.Environ()}, nil, typed)
		jobs, how := cli.CompleteNames(env, cli.JobName)(cmd, services, typed)
		return append(services, jobs...), how
	}
	_ = cmd.RegisterFlagCompletionFunc("like", complete) // fails only if there is no such flag
}

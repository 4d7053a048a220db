package commands

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/commands/job"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// report prints the error with which cmd has ended, if any, and returns the exit code for it.
func report(ctx context.Context, env *console.Env, cmd *cobra.Command, err error) int {
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		if errors.Is(err, rest.ErrOutcomeUnknown) {
			env.Report().Notef("interrupted: %s", err.Error())
		}
		return exit.Interrupted
	}
	all := console.ErrorsIn(err)
	if len(all) == 0 {
		return exit.Done
	}
	for _, one := range all {
		var usage *exit.UsageError
		if errors.As(one, &usage) && usage.Hint == "" {
			usage.Hint = "for usage, run: " + cmd.CommandPath() + " --help"
		}
		if !errors.As(one, new(exit.Status)) {
			printError(env, cmd, one)
		}
	}
	if job.RunsCommand(cmd) && !errors.As(all[0], new(exit.Status)) {
		return exit.NoExec
	}
	return exit.Code(all[0])
}

// printError prints err with its hint to stderr: as text or, if the command's output is JSON, as a problem document of the API (RFC
// 9457).
func printError(env *console.Env, cmd *cobra.Command, err error) {
	if wantsJSON(cmd) {
		if b, failed := rest.ProblemJSON(exit.Problem(err)); failed == nil {
			output.Verbatim(env.Stderr, string(output.CleanJSON(b))+"\n")
			return
		}
	}

	lines := strings.Split(err.Error(), "\n") // a file can have several faults
	env.Report().Errorf("%s", lines[0])
	for _, line := range lines[1:] {
		env.Report().Notef("%s", line)
	}
	if hint := exit.Hint(err); hint != "" {
		env.Report().Hintf("%s", hint)
	}
}

func wantsJSON(cmd *cobra.Command) bool {
	o := cmd.Flags().Lookup("output")
	format := cmd.Flags().Lookup("format")
	if format != nil && format.Value.String() == "json" {
		return true
	}
	return o != nil && o.Changed && (o.Value.String() == "json" || o.Value.String() == "ndjson")
}

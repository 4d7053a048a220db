package job

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
)

// NewScaleCommand returns the command orch scale.
func NewScaleCommand(env *console.Env) *cobra.Command {
	ch := &changeFlags{env: env}
	cmd := ch.register(&cobra.Command{
		Use:   "scale JOB=N... | JOB N",
		Short: "Set the number of replicas of jobs",
		Long: `Set the number of replicas of jobs, and wait until they run. Existing tasks are not restarted.
Use +N or -N to add or remove replicas.`,
		Example: `  orch scale web=5 api=2
  orch scale web 5
  orch scale web=+1 api=-1`,
		RunE: func(cmd *cobra.Command, args []string) error {
			args = cli.ResolveServices(env, cmd, args)
			sizes, err := parseScale(cmd, args)
			if err != nil {
				return err
			}
			if err := ch.checkFormat(cmd); err != nil {
				return err
			}
			return ch.changer(cmd).Scale(cmd.Context(), sizes)
		},
	})
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
			if n, notNumber := strconv.Atoi(unknown.GetSpecifiedShortnames()); notNumber == nil {
				return &exit.UsageError{Text: fmt.Sprintf("-%d looks like a flag", n),
					Hint: fmt.Sprintf("to scale down, run: orch scale JOB=-%d", n)}
			}
		}
		return cmd.Root().FlagErrorFunc()(cmd, err)
	})
	return cmd
}

// parseScale parses the arguments of orch scale: "web=5 api=+2", or "web 5".
func parseScale(cmd *cobra.Command, args []string) ([]jobops.Size, error) {
	if len(args) == 0 {
		return nil, cli.JobNames(cmd, args)
	}
	if len(args) == 2 && !strings.Contains(args[0], "=") && !strings.Contains(args[1], "=") {
		args = []string{args[0] + "=" + args[1]}
	}
	return jobops.ParseSizes(args)
}

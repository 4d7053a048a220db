package jobcmd

import (
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
)

// NewRemoveCommand returns the command orch rm.
func NewRemoveCommand(env *console.Env) *cobra.Command {
	var options jobops.RemoveOptions
	var dryRun bool
	var project string
	ch := &changeFlags{env: env}
	cmd := ch.register(&cobra.Command{
		Use:        "rm JOB...",
		SuggestFor: []string{"delete", "remove", "down"},
		Short:      "Remove jobs and their tasks",
		Long:       "Remove jobs, and wait until their tasks have ended. Their named volumes stay, unless\n--volumes is given. That asks no question: it names what it deletes, as --dry-run does beforehand.\nExternal and adopted volumes always stay, as do those of other projects and those that the jobs\nonly read.\nA new job of that name runs where the removed one had its directories, for four weeks, or for\none if it was a batch job.",
		Example: `  orch rm web
  orch rm -p shop --volumes                              # all that orch deploy made, with its data
  orch jobs -q -f label=stage=test | xargs orch rm`,
	})
	cmd.Flags().BoolVarP(&options.Force, "force", "f", false, "kill the tasks at once, without a stop signal")
	cmd.Flags().BoolVarP(&options.Volumes, "volumes", "v", false,
		"also remove their named volumes with all data, and what orch deploy stored for them, unless other jobs use it")
	cli.DryRunFlag(cmd, &dryRun)
	cli.ProjectFlag(env, cmd, &project)

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		names, err := resolveJobs(env, cmd, project, args)
		if err != nil {
			return err
		}
		if len(args) == 0 {
			options.Project = project
		}

		if dryRun {
			return ch.changer(cmd).PreviewRemoval(cmd.Context(), names, options)
		}
		if err := ch.checkFormat(cmd); err != nil {
			return err
		}
		return ch.changer(cmd).Remove(cmd.Context(), names, options)
	}
	return cmd
}

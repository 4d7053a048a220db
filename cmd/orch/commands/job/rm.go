package job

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
		Long:       "Remove jobs, and wait until their tasks have stopped.\n\nNamed volumes are kept unless --volumes is given, which deletes them without confirmation and\nprints their names. Use --dry-run to preview. External and adopted volumes, volumes of other\nprojects, and volumes that the jobs only read are always kept.\n\nFor four weeks (one week for a batch job), a new job with the same name is placed on the node\nthat has the removed job's host directories.",
		Example: `  orch rm web
  orch rm -p shop --volumes  # the whole project, including its data
  orch jobs -q -f label=stage=test | xargs orch rm`,
	})
	cmd.Flags().BoolVarP(&options.Force, "force", "f", false, "kill the tasks at once, without a stop signal")
	cmd.Flags().BoolVarP(&options.Volumes, "volumes", "v", false,
		"also delete the jobs' named volumes with all data, and the secrets and files from orch deploy, unless other jobs use them")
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

package job

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
)

// NewApplyCommand returns the command orch apply.
func NewApplyCommand(env *console.Env) *cobra.Command {
	flags := &changeFlags{env: env, timeout: jobspec.Seconds(jobops.DefaultRunTimeout)}
	var files []string
	cmd := &cobra.Command{
		Use:   "apply [flags] -f FILE...",
		Short: "Create or update the jobs in a file",
		Long: `Creates the jobs that are missing, updates those that differ from the file, and waits for their tasks.
Fields that the file omits are reset to their defaults, except for the pinned image, and copies
with its settings. An unchanged file changes nothing. For a Compose file, use orch deploy.

Details:
A file is YAML with one job per document, or JSON with one job or a list, as orch inspect prints it.
Every job needs a name. All jobs of all files are checked before the first is written. If a write
still fails, the command continues, and names the jobs that were written. Jobs that are no longer
in the file are not removed. The services of a Compose project are refused.

The command lists the settings that change, without the values of variables. Tasks are replaced as
with orch update. The file overrides earlier uses of orch scale and orch update. A stopped service
remains stopped. Changing what it runs makes a batch job start over, even a stopped one.

The job keeps its image digest until the file names another image. With pull: always, any change
also gets the newest image. To get it without a change, use orch update JOB --image IMAGE.

If another client changes a job concurrently, nothing is overwritten and the exit code is 4. The same
applies if the file has the field etag, and the job has changed since that version.
The other exit codes are the same as for orch run, also if the file is unchanged.`,
		Example: `  orch apply -f web.yaml
  orch apply --dry-run -f web.yaml  # show what would change
  orch apply -f jobs/*.yaml
  envsubst < web.yaml | orch apply -f -`,
		ValidArgsFunction: cobra.FixedCompletions([]cobra.Completion{"yaml", "yml", "json"}, cobra.ShellCompDirectiveFilterFileExt),
	}

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		names := slices.Concat(files, args) // a shell expands -f *.yaml to arguments
		if len(names) == 0 {
			return exit.Usagef("missing file; usage: orch apply -f FILE")
		}
		if err := flags.checkFormat(cmd); err != nil {
			return err
		}

		jobs, errs := jobspec.ReadJobs(names, env.Stdin)
		if len(errs) > 0 {
			return console.ErrorList(errs)
		}
		return flags.changer(cmd).ApplyFiles(cmd.Context(), jobs)
	}

	cmd.Flags().StringArrayVarP(&files, "file", "f", nil, "read jobs from a YAML or JSON `FILE`, or - for stdin; can be repeated")
	flags.registerPreview(cmd)
	cmd.Flags().Lookup("dry-run").Usage = "show what would change and where tasks would run, without changing anything"
	return flags.register(cmd)
}

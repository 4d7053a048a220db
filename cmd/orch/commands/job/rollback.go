package job

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
)

type rollbackCommand struct {
	changeFlags
	project   string
	withImage []string
}

// NewRollbackCommand returns the command orch rollback.
func NewRollbackCommand(env *console.Env) *cobra.Command {
	r := &rollbackCommand{env: env}
	cmd := r.register(&cobra.Command{
		Use:   "rollback JOB [VERSION]",
		Short: "Roll back a job to an earlier version, or a project to an earlier release",
		Long: `Roll back a job to its previous working version, or to the version with the given number or
ETag (see orch history). A rollback is a normal update, so a second rollback undoes it. Tasks
that already run the target version are not replaced.

Files that orch deploy uploaded with that version are restored too. Secrets changed since then
with orch secret set keep their current value, and domains keep their access rules.

With -p, roll back all jobs of a project to the previous working release, or to the release
with the given number. Data is never rolled back: writable mounts are kept, one-time steps do
not run again, and a service with data keeps its image unless it is named in --with-image.
Services added after that release are stopped.`,
		Example: `  orch rollback web
  orch rollback web 3
  orch rollback -p shop
  orch rollback -p shop 12 --with-image db`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if r.project != "" {
				return r.runForProject(cmd, args)
			}
			return hintAtAllServices(env, cmd, r.runForJob(cmd, args))
		},
	})

	r.registerPreview(cmd)
	projectFlag(env, cmd, &r.project, "roll back all jobs of this `PROJECT` to the previous working release, or to the given release")
	cli.WithImageFlag(cmd, &r.withImage, "-p")
	return cmd
}

func (r *rollbackCommand) runForJob(cmd *cobra.Command, args []string) error {
	args = cli.ResolveFirstService(r.env, cmd, args)
	if len(r.withImage) > 0 {
		return exit.Usagef("--with-image requires -p: the image of a single job is always rolled back")
	}
	if len(args) > 2 {
		return exit.Usagef("unexpected argument %q: expected one job and at most one version", args[2])
	}
	if err := cli.JobNames(cmd, args[:min(1, len(args))]); err != nil {
		return err
	}
	if err := r.checkFormat(cmd); err != nil {
		return err
	}

	version := ""
	if len(args) == 2 {
		version = args[1]
	}
	return r.changer(cmd).RollBack(cmd.Context(), args[0], version)
}

func (r *rollbackCommand) runForProject(cmd *cobra.Command, args []string) (err error) {
	release := 0
	if len(args) > 0 {
		number := strings.Join(args, " ")
		release, err = strconv.Atoi(number)
		if err != nil || release < 1 {
			return jobops.NotARelease(r.project, number)
		}
	}

	if err := r.checkFormat(cmd); err != nil {
		return err
	}
	return r.changer(cmd).RollBackProject(cmd.Context(), r.project, release, r.withImage)
}

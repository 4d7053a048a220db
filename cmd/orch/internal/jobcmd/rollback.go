package jobcmd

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
	r := &rollbackCommand{changeFlags: changeFlags{env: env}}
	cmd := r.register(&cobra.Command{
		Use:   "rollback JOB [VERSION]",
		Short: "Take a job back to an earlier version, or a project to an earlier release",
		Long: `Give a job the specification of an earlier version: the last good one before the current, or
that with the given number or ETag. orch history lists them. This is an update like any
other, so orch rollback once more undoes it. Tasks that still run that version stay.

The files that orch deploy sent with that version come back too. A secret that was set
with orch secret create since then keeps its value, and domains keep their guards.

With -p, all jobs of a project go back to its last good release before the newest, or to
the release whose number is the argument. That changes code, never data: writable mounts
stay, nothing that ran once runs again, and a service with data gets another image only
with --with-image. Services that were added since are stopped.`,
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
	projectFlag(env, cmd, &r.project, "take all jobs of this `PROJECT` back to its last good release, or to that of a number")
	cli.WithImageFlag(cmd, &r.withImage, "-p")
	return cmd
}

func (r *rollbackCommand) runForJob(cmd *cobra.Command, args []string) error {
	args = cli.ResolveFirstService(r.env, cmd, args)
	if len(r.withImage) > 0 {
		return exit.Usagef("--with-image needs -p: the image of a single job always goes back")
	}
	if len(args) > 2 {
		return exit.Usagef("%q: give one job and one version", args[2])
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

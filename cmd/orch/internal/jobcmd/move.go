package jobcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/check"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// moveTimeout limits the request to move a task. A node may take five minutes to make a large replica the primary, and would abort
// that if the command gave up sooner.
const moveTimeout = 5*time.Minute + console.RequestTimeout

// NewMoveCommand returns the command orch move.
func NewMoveCommand(env *console.Env) *cobra.Command {
	var timeout time.Duration
	var detach bool
	var to api.Moving
	cmd := &cobra.Command{
		Use:   "move TASK [NODE]",
		Short: "Move a task to another node, with its volumes",
		Long: `Move a task to another node, with its named and anonymous volumes, including each VOLUME of its
image.

The volumes are copied while the task runs. Then the task stops, the last changes are copied,
and it starts on NODE. Other tasks that mount the volumes move too. If something fails, the
task goes on where it is, and orch tries again. If it keeps failing, the command ends with the
reason and exit code 5. To give up, move the task to the node where it is.

Each volume that NODE lacks is sent, from whichever node has it. For a task that does not run,
the command waits until the volumes are there.

A copy on NODE (orch run --copies) is verified and repaired first, and only differences are
sent. File systems that are mounted below a volume stay behind: the command names them at once.

If NODE has a volume of that name already, the task uses that as it is, unless orch left it
there when the task moved away. Data that a move would replace are set aside as a volume of
their own, which orch volume ls lists. Directories of the node are not copied: the task uses
what is at the same path. For these, stop the job, copy the data, move the task, and restart
the job.

If the node of the task is lost, or has lost the data, the task starts with a whole copy if
there is one, also if NODE is another node or is left out. orch ps says of which moment the
copy is. If the copy is out of reach, the command refuses. --without-data starts the task all
the same, with what NODE has or with empty volumes.

If there is no copy and no NODE, the task starts without the data on any node that takes it.
Do that if its node will not come back. If another node has old data, which the task left
there when it moved, the command says how old they are, and what to do.

A task that waits for a disk starts with what the directory has now, if you move it to the
node where it is.

After orch cluster restore, a task that waits for a volume starts without it only with
--without-data. orch volume create takes the volume that lies on a node.`,
		Example: `  orch move pg.0 vps2
  orch move pg.0                                    # its node is lost: start with a copy, if there is one
  orch move pg.0 vps3 --without-data                # start empty, although there is a copy
  orch stop pg && ssh vps1 rsync -a /srv/pg/ vps2:/srv/pg/ && orch move pg.0 vps2 && orch restart pg`,
		RunE: func(cmd *cobra.Command, args []string) error {
			args = cli.ResolveFirstService(env, cmd, args)
			if err := checkMoveArguments(cmd, args); err != nil {
				return err
			}

			if len(args) > 1 {
				to.Node = args[1]
			}
			return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error {
				limited, cancel := context.WithTimeout(ctx, moveTimeout)
				defer cancel()
				if to.DryRun {
					return previewMove(limited, env, c, args[0], to)
				}
				before := volumesOf(limited, c, args[0])
				t, err := c.MoveTask(limited, args[0], to)
				if err != nil {
					return fmt.Errorf("cannot move %s: %w", output.Shorten(args[0], 80), err)
				}
				if t.Moves != "" {
					env.Report().Notef("%s: %s", t.ID, t.Moves)
				}
				if !detach {
					if err := console.NewWaiter(env, c, timeout).UntilMoved(ctx, t); err != nil {
						return err
					}
				}
				if t.Desired != "stopped" && !detach {
					warnOfNewVolumes(ctx, env, c, t, before)
				}
				_, err = fmt.Fprintln(env.Stdout, t.ID)
				return err
			})
		},
	}
	cmd.Flags().DurationVar(&timeout, "timeout", 10*time.Minute, "stop waiting after that; 0 waits for ever")
	cmd.Flags().BoolVar(&to.WithoutData, "without-data", false, "start with what NODE has, or with empty volumes, although there is a copy")
	cmd.Flags().BoolVarP(&detach, "detach", "d", false, "do not wait until the task runs there")
	cli.DryRunFlag(cmd, &to.DryRun)
	return cmd
}

func checkMoveArguments(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) == 0 || !console.IsTask(args[0]):
		return exit.Usagef("a task is missing, as pg.0: %s TASK [NODE]", cmd.CommandPath())
	case len(args) > 2:
		return exit.Usagef("%q is one word too many: one task moves to one node", args[2])
	}
	return nil
}

// previewMove does orch move --dry-run.
func previewMove(ctx context.Context, env *console.Env, c console.Client, task string, to api.Moving) error {
	t, err := c.MoveTask(ctx, task, to)
	if api.CodeOf(err) == api.UnknownField {
		err = api.Errorf(api.NotSupported, "the node that answers has no dry run for moves").
			WithHint("upgrade it, or ask another with --api")
	}
	if err != nil {
		return fmt.Errorf("cannot move %s: %w", output.Shorten(task, 80), err)
	}
	env.Report().DryRunf("%s: %s", t.ID, cmp.Or(t.Moves, "no data are sent"))
	return nil
}

// volumesOf returns the volume records of a task's job, both primaries and replicas. They serve only for a warning, so it returns
// none on an error.
func volumesOf(ctx context.Context, c console.Client, task string) (of []api.VolumeCopy) {
	id, _ := api.ParseTaskID(task) // the command has checked it
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	all, _ := c.Volumes(ctx)
	return slices.DeleteFunc(all, func(v api.VolumeCopy) bool { return !slices.Contains(v.Jobs, id.Job) })
}

// warnOfNewVolumes warns of each volume that a moved task has started with empty, because its old node is lost and the new one had
// no replica. Before has the volume records from before the move. After a restore they do not tell whether a volume is new.
func warnOfNewVolumes(ctx context.Context, env *console.Env, c console.Client, t api.Task, before []api.VolumeCopy) {
	for _, old := range before {
		if !old.Used || old.Shared || old.Engine == record.FormerEngine || slices.ContainsFunc(before, func(v api.VolumeCopy) bool {
			return v.Name == old.Name && v.Engine != old.Engine
		}) {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, console.RequestTimeout)
		primary, err := c.Node(limited, string(old.Node))
		cancel()
		if err == nil && check.IsAlive(primary) || err != nil && api.CodeOf(err) != api.NodeNotFound {
			continue
		}
		for _, v := range volumesOf(ctx, c, t.ID) {
			if v.Name == old.Name && v.Used && v.Engine != old.Engine && !v.Adopted {
				env.Report().Warnf("%s had no volume %s, so %s has started with a new one. If you have the data: orch stop %s, replace the files of that volume with them, and only when all are there, orch restart %[4]s",
					v.NodeName, v.Name, t.ID, t.Job)
			}
		}
	}
}

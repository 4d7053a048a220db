package job

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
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
and it starts on NODE. Other tasks that mount the volumes move too. If a step fails, the task
keeps running on its current node and orch retries. After repeated failures, the command prints the
reason and exits with code 5. To cancel a move, move the task to its current node.

Volumes that are missing on NODE are sent from whichever node has them. If the task is not running,
the command waits until the volumes have arrived.

An existing copy on NODE (orch run --copies) is verified and repaired first, and only differences are
sent. Snapshots that only this copy has are saved: see orch volume ls --deleted. If its disk lacks
the space, the move waits, and repeating the command deletes them. File systems mounted inside a
volume are not moved. To see what a move would delete or leave behind, use --dry-run.

If NODE has different data in a volume with the same name, that data is set aside as a separate
volume (see orch volume ls). To use that data instead, stop the jobs that write to the volume
before the move. Host directories are not copied: the task uses the same path on the new node. To
move them, stop the job, copy the data, move the task, and restart the job.

To return to anonymous volumes that a task left on NODE during an outage, use --without-data.

If the task's node is down or has lost the data, the task starts from a complete copy if one
exists, even if NODE is a different node or is omitted. Use orch ps to see the time of the
snapshot. The command fails if the copy is unreachable. Use --without-data to start the task
anyway, with the data on NODE or with empty volumes.

If there is no copy, restore the data on NODE first. Otherwise the command fails, unless you use
--without-data. You can then omit NODE to start the task on any suitable node.

If a task is waiting for a disk, move it to its current node to start it with the current
contents of the directory.

After orch cluster restore, a task that is waiting for a volume requires --without-data to start
without it. To adopt a volume that exists on a node, use orch volume create.`,
		Example: `  orch move pg.0 vps2
  orch move pg.0  # its node is lost: start with a copy, if there is one
  orch move pg.0 vps3 --without-data  # start empty, or with what vps3 has
  orch stop pg && ssh vps1 rsync -a /srv/pg/ vps2:/srv/pg/ && orch move pg.0 \
    vps2 && orch restart pg`,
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
				_, err = fmt.Fprintln(env.Stdout, t.ID)
				return err
			})
		},
	}
	cmd.Flags().DurationVar(&timeout, "timeout", 10*time.Minute, "how long to wait; 0 means no timeout")
	cmd.Flags().BoolVar(&to.WithoutData, "without-data", false, "start with the data on NODE or with empty volumes, even if a copy exists")
	cmd.Flags().BoolVarP(&detach, "detach", "d", false, "do not wait for the move to finish")
	cli.DryRunFlag(cmd, &to.DryRun)
	return cmd
}

func checkMoveArguments(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) == 0 || !console.IsTask(args[0]):
		return exit.Usagef("expected a task, such as pg.0; usage: %s TASK [NODE]", cmd.CommandPath())
	case len(args) > 2:
		return exit.Usagef("unexpected argument %q: expected one task and at most one node", args[2])
	}
	return nil
}

// previewMove does orch move --dry-run.
func previewMove(ctx context.Context, env *console.Env, c console.Client, task string, to api.Moving) error {
	t, err := c.MoveTask(ctx, task, to)
	if err != nil {
		return fmt.Errorf("cannot move %s: %w", output.Shorten(task, 80), err)
	}
	env.Report().DryRunf("%s: %s", t.ID, cmp.Or(t.Moves, "no data would be sent"))
	return nil
}

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/exit"
	"github.com/exitae337/orchestergo/cmd/orch/output"
)

func newMoveCommand(env *Env) *cobra.Command {
	var timeout time.Duration
	var detach bool
	cmd := &cobra.Command{
		Use:   "move TASK [NODE]",
		Short: "Move a task to another node, with its volumes",
		Long: `Move a task to another node, with its named volumes.

The volumes are copied while the task runs. Then the task stops, the last changes are copied,
and it starts on NODE. Other tasks that mount the volumes move too. If something fails, the
task goes on where it is, and orch tries again. To give up, move it to the node where it is.

If NODE has a volume of that name already, the task uses that as it is, unless orch left it
there when the task moved away. Directories of the node are not copied either: the task uses
what is at the same path. For these, stop the job, copy the data, move the task, and restart
the job.

If the node of the task is lost, and NODE has a copy of the volumes (orch run --copies), the
task starts with that. orch ps says of which moment the copy is.

Without NODE, the task starts without the data on any node that takes it. Do that if its
node will not come back. If another node has an old copy of the data, which the task left
there when it moved, the command says how old that is, and what to do.

A task that waits for a disk starts with what the directory has now, if you move it to the
node where it is.`,
		Example: `  orch move pg.0 vps2
  orch move pg.0                                    # its node is lost: start without the data
  orch stop pg && ssh vps1 rsync -a /srv/pg/ vps2:/srv/pg/ && orch move pg.0 vps2 && orch restart pg`,
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) == 0 || !isTask(args[0]):
				return exit.Usagef("a task is missing, as pg.0: %s TASK [NODE]", cmd.CommandPath())
			case len(args) > 2:
				return exit.Usagef("%q is one word too many: one task moves to one node", args[2])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			var to api.Moving
			if len(args) > 1 {
				to.Node = args[1]
			}
			return with(env, cmd, func(ctx context.Context, c client) error {
				limited, cancel := context.WithTimeout(ctx, answerLimit)
				defer cancel()
				t, err := c.MoveTask(limited, args[0], to)
				if err != nil {
					return fmt.Errorf("cannot move %s: %w", output.Shorten(args[0], 80), err)
				}
				if t.Moves != "" {
					fmt.Fprintf(env.Stderr, "%s: %s\n", t.ID, t.Moves)
				}
				if t.Desired != "stopped" && !detach {
					if err := newWaiter(env, c, timeout).UntilMoved(ctx, t); err != nil {
						return err
					}
				}
				_, err = fmt.Fprintln(env.Stdout, t.ID)
				return err
			})
		},
	}
	cmd.Flags().DurationVar(&timeout, "timeout", 10*time.Minute, "stop waiting after that; 0 waits for ever")
	cmd.Flags().BoolVarP(&detach, "detach", "d", false, "do not wait until the task runs there")
	return cmd
}

package node

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

func newDrainCommand(env *console.Env) *cobra.Command {
	var timeout time.Duration
	var detach, force bool
	n := &nodeChange{env: env, verb: "drain", reread: true}
	cmd := &cobra.Command{
		Use:   "drain NODE...|self",
		Short: "Move all tasks off nodes and stop scheduling on them",
		Long: `Move all tasks to other nodes and wait until they have moved. A task without volumes starts on
its new node and is monitored, as in an update, before the old instance stops. A service with one
replica and no ports or domains stops first, and returns if it fails on its new node. Tasks of global
jobs stop last. Drained nodes accept no tasks until you run orch node resume, even after a restart.

A task that no other node can run stays in place and is reported. With --force, it is stopped
and waits for capacity. When --timeout expires, the command stops waiting but the drain
continues. The default timeout begins again whenever the drain makes progress.

Named volumes move with their tasks: the data is copied first, and the task is unavailable while
the last changes are copied. The command waits until the task is ready again, and exits with
code 5 if it fails. The volumes of stopped, scheduled or completed jobs move too.
Tasks that write to host directories do not move: the command lists them and exits with code 5.
With --force, data that has not moved stays on the node.

If a volume moves to a node with a copy, the snapshots that only this copy has are saved if its
disk has the space: see orch volume ls --deleted.

Anonymous volumes, including each VOLUME of an image, are copied in the same way. If that is not
possible, a database or a service with one replica stays with its data. Any other task moves without
them, and a warning is printed.

Specify nodes by name, short ID or unique ID prefix. Use self for the connected node.`,
		Example: `  orch node drain vps2
  orch node drain self --timeout 10m
  # stops remaining tasks after ten minutes
  orch node drain vps2 --force --timeout 10m`,
		Args: cli.NodeNames,
		RunE: n.run,
	}

	// A task with little data may have left its node before the first poll, so the tasks are listed in advance.
	var tasksBefore []api.Task
	n.write = func(c console.Client, ctx context.Context, name string) (api.Node, error) {
		if !detach && !force {
			tasks, err := c.Tasks(ctx, api.TaskFilter{})
			if err != nil {
				return api.Node{}, err
			}
			tasksBefore = append(tasksBefore, tasks...)
		}

		var d api.Draining
		if force {
			d.Timeout = new(api.Duration)
			if cmd.Flags().Changed("timeout") {
				*d.Timeout = api.Duration(timeout)
			}
		}

		movesData := d.Timeout == nil || *d.Timeout > 0
		if movesData {
			preview.Drain(ctx, env.Report(), c, name)
		}

		node, err := c.DrainNode(ctx, name, d)
		if len(node.OnlyRelayFor) > 0 {
			env.Report().Warnf("node %s is the only relay between %s. It keeps relaying, but if you shut it down, these nodes will be "+
				"partitioned and run duplicate tasks; first add another node that they can all reach",
				node.Name, strings.Join(node.OnlyRelayFor, ", "))
		}
		return node, err
	}
	n.wait = func(ctx context.Context, c console.Client, node api.Node) error {
		w := console.NewWaiter(env, c, timeout)
		w.RenewsTimeout = !cmd.Flags().Changed("timeout")
		if detach {
			w.WarnOfLeftData(node, map[string]bool{})
			return untilVisible(env, showsDrain)(ctx, c, node)
		}
		if force { // the node ends the drain in time
			w.Timeout = 0
		}

		began := w.Now()
		if err := w.UntilDrained(ctx, node, force); err != nil {
			return err
		}
		if !w.RenewsTimeout && w.Timeout > 0 {
			w.Timeout = max(time.Second, w.Timeout-w.Now().Sub(began))
		}
		return w.UntilBack(ctx, node, tasksBefore)
	}
	cmd.Flags().DurationVar(&timeout, "timeout", time.Hour, "maximum time to wait for each node; 0 waits forever")
	cmd.Flags().BoolVar(&force, "force", false, "stop tasks that cannot move, immediately or after --timeout if set")
	cmd.Flags().BoolVarP(&detach, "detach", "d", false, "do not wait")
	return n.register(cmd)
}

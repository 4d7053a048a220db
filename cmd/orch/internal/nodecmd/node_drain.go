package nodecmd

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

func newDrainCommand(env *console.Env) *cobra.Command {
	var timeout time.Duration
	var detach, force bool
	n := &nodeChange{env: env, verb: "drain", reread: true}
	cmd := &cobra.Command{
		Use:   "drain NODE...|self",
		Short: "Move the tasks of nodes away, and give them no new ones",
		Long: `Move the tasks of nodes to other nodes, and wait until the last has gone. A task without
volumes runs elsewhere before it stops here. The nodes take no tasks until orch node resume,
even after they restart.

A task that no other node takes stays, and drain says so. --timeout ends the waiting, not
the draining. With --force such tasks are stopped, and wait for room.

Named volumes go along: they are copied first, and the task stands still for the last
changes. A task that writes to a directory of its node stays with its data: drain names it
and ends with exit code 5. The same goes for the volumes of jobs that are stopped, scheduled or
complete. --force leaves the data that have not moved.

Anonymous volumes, including each VOLUME of an image, are copied in the same way. If that is not
possible, the task moves without them, and drain prints a warning.

Nodes are named by their names, their short ids or any unique beginning of their ids;
self is the node that is asked.`,
		Example: `  orch node drain vps2
  orch node drain self --timeout 10m
  orch node drain vps2 --force --timeout 10m                             # empty in ten minutes, whatever it takes`,
		Args: cli.NodeNames,
		RunE: n.run,
	}

	n.write = func(c console.Client, ctx context.Context, name string) (api.Node, error) {
		var d api.Draining
		if force {
			d.Timeout = new(api.Duration)
			if cmd.Flags().Changed("timeout") {
				*d.Timeout = api.Duration(timeout)
			}
		}
		node, err := c.DrainNode(ctx, name, d)
		if len(node.OnlyRelayFor) > 0 {
			env.Report().Warnf("node %s is the only relay between %s. It goes on relaying, but once it is off they are "+
				"partitioned, and run tasks twice: first join another machine that they can all dial",
				node.Name, strings.Join(node.OnlyRelayFor, ", "))
		}
		return node, err
	}
	n.wait = func(ctx context.Context, c console.Client, node api.Node) error {
		w := console.NewWaiter(env, c, timeout)
		if detach {
			w.WarnOfLeftData(node, map[string]bool{})
			return nil
		}
		if force { // the node ends the drain in time
			w.Timeout = 0
		}
		return w.UntilDrained(ctx, node, force)
	}
	cmd.Flags().DurationVar(&timeout, "timeout", time.Hour, "stop waiting for a node after that; 0 waits for ever")
	cmd.Flags().BoolVar(&force, "force", false, "stop the tasks that no other node takes: at once, or after --timeout if that is given")
	cmd.Flags().BoolVarP(&detach, "detach", "d", false, "do not wait")
	return n.register(cmd)
}

package agent

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

// NewLeaveCommand returns the command orch leave.
func NewLeaveCommand(env *console.Env) *cobra.Command {
	var timeout time.Duration
	var force bool
	cmd := &cobra.Command{
		Use:   "leave",
		Short: "Permanently remove this node from its cluster",
		Long: `Remove the connected node from its cluster. Its tasks move to other nodes first. The agent then
notifies the other nodes, deletes its cluster secret and cluster state, and exits. The node's
key is kept. The default timeout begins again whenever the move makes progress.

Named volumes move to other nodes, including those of jobs that are not running. Tasks that
write to host directories do not move. The command lists them, explains how to move them, and
exits with code 5. Volumes that no job mounts stay on the host.

If the node is the only relay between nodes behind NAT, --force is required.

If ORCH_API has several addresses, only the first is used.`,
		Example: `  orch leave
  orch leave --force`,
		Args: cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error {
				limited, cancel := context.WithTimeout(ctx, console.RequestTimeout)
				defer cancel()
				node, err := c.Node(limited, "self")
				force = force || node.HasAlarm(api.AlarmRemoved) // a removed node cannot hand anything over
				if !force {
					preview.Drain(limited, env.Report(), c, "self")
				}

				stay := volumesOn(limited, c, node)
				if err == nil {
					err = c.Leave(limited, force)
				}
				if err != nil {
					return fmt.Errorf("cannot leave: %w", err)
				}
				if !force && node.Tasks > 0 && isLastNode(limited, c, node) {
					env.Report().Notef("no other node is ready to run the tasks of %s; remove their jobs, or run: orch leave --force; "+
						"the last node to leave deletes the cluster's jobs and secrets; to cancel, run: orch node resume %[1]s", node.Name)
				}

				waiter := console.NewWaiter(env, c, timeout)
				waiter.RenewsTimeout = !cmd.Flags().Changed("timeout")
				if err := waiter.UntilLeft(ctx, node, force); err != nil {
					return err
				}
				env.Report().Notef("%s has left the cluster and is deleting its containers, their logs, the cluster secret, and its copy of the jobs "+
					"and secrets. To rejoin: orch join", node.Name)
				if len(stay) > 0 {
					env.Report().Notef("These volumes and their data remain on the host: %s", strings.Join(stay, ", "))
				}
				return nil
			})
		},
	}
	cmd.Flags().DurationVar(&timeout, "timeout", 5*time.Minute, "maximum time to wait; 0 waits forever")
	cmd.Flags().BoolVar(&force, "force", false, "stop the node's tasks without waiting for their replacements; their data stays on the host")
	return cmd
}

// volumesOn returns the names of the named volumes that a node has. It returns none on an error, as from a release without volumes.
func volumesOn(ctx context.Context, c console.Client, node api.Node) (names []string) {
	all, _ := c.Volumes(ctx)
	for _, v := range all {
		if v.Node == node.ID && !slices.Contains(names, v.Name) {
			names = append(names, v.Name)
		}
	}
	return names
}

// isLastNode reports whether no other node is ready. It reports false on an error.
func isLastNode(ctx context.Context, c console.Client, node api.Node) bool {
	all, err := c.Nodes(ctx)
	return err == nil && !slices.ContainsFunc(all, func(n api.Node) bool { return n.ID != node.ID && n.Status == api.NodeReady })
}

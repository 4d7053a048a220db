package agentcmd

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
)

// NewLeaveCommand returns the command orch leave.
func NewLeaveCommand(env *console.Env) *cobra.Command {
	var timeout time.Duration
	var force bool
	cmd := &cobra.Command{
		Use:   "leave",
		Short: "Take this machine out of its cluster for good",
		Long: `Take the machine whose agent is asked out of its cluster. Its tasks move to other nodes.
Then the agent tells the others that it leaves, deletes the cluster's secret and table,
and exits. It keeps the node's key.

Tasks take their named volumes along. Those that write to directories of the machine stay
with their data: leave names them, says how to move them, and ends with exit code 5. The same
goes for the volumes of jobs that do not run. Volumes that no job mounts stay on the machine.

The only relay between machines behind NAT leaves only with --force.

If ORCH_API has several addresses, only the first is asked.`,
		Example: `  orch leave
  orch leave --force`,
		Args: cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error {
				limited, cancel := context.WithTimeout(ctx, console.RequestTimeout)
				defer cancel()
				node, err := c.Node(limited, "self")
				stay := volumesOn(limited, c, node)
				if err == nil {
					err = c.Leave(limited, force)
				}
				if err != nil {
					return fmt.Errorf("cannot leave: %w", err)
				}
				if !force && node.Tasks > 0 && isLastNode(limited, c, node) {
					env.Report().Notef("no other node is ready to take the tasks of %s: remove their jobs, or run orch leave --force. "+
						"orch node resume %[1]s calls the leave off", node.Name)
				}
				if err := console.NewWaiter(env, c, timeout).UntilLeft(ctx, node, force); err != nil {
					return err
				}
				env.Report().Notef("%s has left. It deletes its containers and their logs, the cluster's secret, and its copy of the jobs "+
					"and secrets; orch join makes it a member again", node.Name)
				if len(stay) > 0 {
					env.Report().Notef("on this machine stay the volumes %s, with their data", strings.Join(stay, ", "))
				}
				return nil
			})
		},
	}
	cmd.Flags().DurationVar(&timeout, "timeout", 5*time.Minute, "stop waiting after that; 0 waits for ever")
	cmd.Flags().BoolVar(&force, "force", false, "stop the tasks here without waiting until they run elsewhere")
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

package nodecmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

func newNodeRemoveCommand(env *console.Env) *cobra.Command {
	var dryRun bool
	n := &nodeChange{env: env, verb: "remove"}
	n.write = func(c console.Client, ctx context.Context, name string) (api.Node, error) {
		remove := c.RemoveNode
		if dryRun {
			remove = func(ctx context.Context, name string) (api.Node, error) { return findDead(ctx, c, name) }
		}
		volumes, listErr := c.Volumes(ctx)
		node, err := remove(ctx, name)
		if err != nil {
			return node, err
		}
		if listErr != nil {
			env.Report().Warnf("cannot list the volumes that were on %s: %v", node.Name, listErr)
		}
		preview.RemovedNode(env.Report(), volumes, node.ID)
		return node, nil
	}
	cmd := n.register(&cobra.Command{
		Use:   "rm NODE...",
		Short: "Remove unreachable nodes from the cluster",
		Long: `Remove unreachable nodes from the cluster. Until a node is removed, the other nodes keep trying to
contact it, and a small cluster warns that changes are stored on too few nodes.

Specify nodes by name, short ID or unique ID prefix. If a host was reinstalled under the same
name, the name refers to the unreachable node.`,
		Example: `  orch node rm vps2
  orch node rm Jk29`,
		Args: cli.NodeNames,
		RunE: n.run,
	})
	cli.DryRunFlag(cmd, &dryRun)
	return cmd
}

// findDead returns the named node, or an error if it is alive.
func findDead(ctx context.Context, c console.Client, name string) (api.Node, error) {
	n, err := c.Node(ctx, name)
	if err != nil {
		return n, err
	}
	return n, n.CheckRemovable()
}

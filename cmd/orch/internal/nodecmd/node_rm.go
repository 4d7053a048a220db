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
	n := &nodeChange{env: env, verb: "forget"}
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
			env.Report().Warnf("cannot say which volumes %s had: %v", node.Name, listErr)
		}
		preview.RemovedNode(env.Report(), volumes, node.ID)
		return node, nil
	}
	cmd := n.register(&cobra.Command{
		Use:   "rm NODE...",
		Short: "Forget dead nodes",
		Long: `Forget dead nodes. Until then, a small cluster reports each change as stored on too few
nodes, since it counts the dead ones, and all nodes keep calling them.

Nodes are named by their names, their short ids or any unique beginning of their ids. If a
machine was installed anew under its old name, the name stands for the dead node.`,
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

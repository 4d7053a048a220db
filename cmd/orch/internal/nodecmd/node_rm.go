package nodecmd

import (
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
)

func newNodeRemoveCommand(env *cli.Env) *cobra.Command {
	n := &nodeChange{env: env, verb: "forget", write: cli.Client.RemoveNode}
	return n.register(&cobra.Command{
		Use:   "rm NODE...",
		Short: "Forget dead nodes",
		Long: `Forget dead nodes. Until then, a small cluster reports each change as stored on too few
nodes, since it counts the dead ones, and all nodes keep calling them.

Nodes are named by their names, their short ids or any unique beginning of their ids. If a
machine was installed anew under its old name, the name stands for the dead node.`,
		Example: `  orch node rm vps2
  orch node rm Jk29`,
	})
}

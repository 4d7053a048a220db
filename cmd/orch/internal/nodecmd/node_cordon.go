package nodecmd

import (
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

func newCordonCommand(env *console.Env) *cobra.Command {
	n := &nodeChange{env: env, verb: "cordon", write: console.Client.CordonNode}
	return n.register(&cobra.Command{
		Use:   "cordon NODE...|self",
		Short: "Give nodes no new tasks, and leave them those they have",
		Long: `Give nodes no new tasks until orch node resume, even after they restart. The tasks that
they have go on; orch node drain moves them away.`,
		Example: `  orch node cordon vps2
  orch node cordon self`,
	})
}

package nodecmd

import (
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

func newResumeCommand(env *console.Env) *cobra.Command {
	n := &nodeChange{env: env, verb: "resume", reread: true, write: console.Client.ResumeNode}
	return n.register(&cobra.Command{
		Use:        "resume NODE...",
		SuggestFor: []string{"undrain", "uncordon"},
		Short:      "Give drained or cordoned nodes tasks again",
		Example:    "  orch node resume vps2",
	})
}

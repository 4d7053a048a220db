package agentcmd

import (
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/runtime/fence"
)

// NewFenceCommand returns the hidden command that runs the fence: a process beside the agent that pauses or kills containers whose
// lease has run out, even if the agent has died.
func NewFenceCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:    fence.Command + " FOLDER",
		Short:  "Hold containers for the agent, and end those that nobody looks after",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return fence.Serve(cmd.Context(), env.Stdin, env.Stdout, args[0])
		},
	}
}

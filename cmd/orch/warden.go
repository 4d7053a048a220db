package main

import (
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/runtime/fence"
)

// newFenceCommand is the process that holds containers for the agent, and resumes them if the agent dies.
func newFenceCommand(env *cli.Env) *cobra.Command {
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

package agent

import (
	"net/netip"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/fence"
	"github.com/exitae337/orchestergo/runtime/gateway"
)

// NewFenceCommand returns the hidden command that runs the fence: a process beside the agent that pauses or kills containers whose
// lease has run out, even if the agent has died.
func NewFenceCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:    fence.Command + " FOLDER",
		Short:  "Pause or kill containers whose lease has expired",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return fence.Serve(cmd.Context(), env.Stdin, env.Stdout, args[0])
		},
	}
}

// NewGatewayCommand returns the hidden command that the gateway container runs. The Docker driver starts that container in the
// network of the tasks, where it opens sockets for the agent.
func NewGatewayCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "gateway SOCKET ADDRESSES",
		Short:  "Open sockets for the agent in the network of its tasks",
		Hidden: true,
		Args:   cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			addresses, err := netip.ParsePrefix(args[1])
			if err != nil {
				return exit.Usagef("%q: expected an address range such as 172.18.8.0/21", args[1])
			}
			return gateway.Serve(cmd.Context(), args[0], addresses)
		},
	}
}

// NewUnfilterCommand returns the hidden command with which orch uninstall cleans up after a node that could not leave. The machine may
// lack the program nft.
func NewUnfilterCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "unfilter NETWORK",
		Short:  "Delete the nftables table of a network of tasks",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE:   func(_ *cobra.Command, args []string) error { return docker.RemoveFilter(args[0]) },
	}
}

package agentcmd

import (
	"net/netip"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime/gateway"
)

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
				return exit.Usagef("%q: want addresses such as 172.18.8.0/21", args[1])
			}
			return gateway.Serve(cmd.Context(), args[0], addresses)
		},
	}
}

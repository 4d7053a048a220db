package agent

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/ssh"
)

// NewDialStdioCommand returns the hidden command that a client with ORCH_API=ssh://HOST runs on that host. It connects the client
// to the node that any other command would ask there.
func NewDialStdioCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:    console.DialCommand,
		Short:  "Serve the local node's API on standard input and output",
		Hidden: true,
		Args:   cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return ssh.Serve(cmd.Context(), env.Stdin, env.Stdout, func(ctx context.Context) (net.Conn, error) {
				c, err := cli.Dial(env, cmd) // anew each time: an agent that restarts has no socket for a moment
				if err != nil {
					return nil, err
				}
				if console.OverSSH(c) {
					return nil, errors.New("ORCH_API on the remote host points to another host; connect to that host directly")
				}
				conn, err := c.Dial(ctx)
				if errors.Is(err, rest.ErrWithheld) {
					return nil, fmt.Errorf("connected over SSH, but %w; if this is your agent, log in as the user that runs it", err)
				}
				if err != nil {
					return nil, fmt.Errorf("connected over SSH, but the agent is not responding (check with systemctl status orch): %w",
						err)
				}
				return conn, nil
			})
		},
	}
}

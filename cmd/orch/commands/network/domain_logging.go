package network

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

func newDomainLogCommand(env *console.Env) *cobra.Command {
	modes := cli.Words(api.RequestLogOn, api.RequestLogWithQueries, api.RequestLogOff)
	cmd := &cobra.Command{
		Use:   "logging [on|with-queries|off]",
		Short: "Show or change whether requests are logged",
		Long: `Show or change request logging on all nodes. To read the logs, run orch logs --requests. The
default mode is on, which omits query strings because they can contain secrets.

Changing the mode does not affect existing logs. To delete them, remove the requests directory
from each node's data directory. Connections opened before an agent reload keep the mode that
was set at the reload.

Paths and queries are truncated at 1,024 bytes, hosts and user agents at 256. Bytes that are not
printable ASCII appear as %XX. WebSockets are logged with status 101. No size is logged for
WebSockets or server-sent events.`,
		Example: `  orch domain logging
  orch domain logging off`,
		ValidArgsFunction: cobra.FixedCompletions(modes, cobra.ShellCompDirectiveNoFileComp),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			if err := cli.CheckChoice("the mode", strings.Join(args, " "), modes...); err != nil {
				return err
			}
		}
		return cli.WithTimeout(env, cmd, func(ctx context.Context, c console.Client) error {
			s, err := c.RequestLogSettings(ctx)
			if err != nil {
				return fmt.Errorf("cannot read the settings: %w", err)
			}
			if len(args) > 0 {
				s.Mode = api.RequestLogMode(args[0])
				s, err = c.SetRequestLogSettings(ctx, s)
				if err != nil {
					return fmt.Errorf("cannot change the settings: %w", err)
				}
			}
			_, err = fmt.Fprintln(env.Stdout, output.Clean(string(s.Mode)))
			return err
		})
	}
	return cmd
}

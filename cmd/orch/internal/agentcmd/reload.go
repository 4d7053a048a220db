package agentcmd

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/reload"
)

// NewReloadCommand returns the hidden command that systemctl reload runs. Its exit code is [exit.Refused] if only a restart helps.
func NewReloadCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "reload UNIT",
		Short:  "Replace the agent of a systemd unit, and keep its connections",
		Hidden: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return &exit.UsageError{Text: "only systemd runs this command", Hint: "to reload the agent: systemctl reload orch"}
			}
			err := reload.Start(cmd.Context(), args[0])
			if errors.Is(err, reload.ErrOtherCommand) {
				return api.Errorf(api.Stale, "%v", err).WithHint("run systemctl restart %s, which ends the open connections", args[0])
			}
			return err
		},
	}
}

package agent

import (
	"cmp"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/reload"
)

// NewReloadCommand returns the hidden command that systemctl reload runs. Its exit code is [exit.Refused] if only a restart helps.
func NewReloadCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:    "reload UNIT",
		Short:  "Replace the agent of a systemd unit, and keep its connections",
		Hidden: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return &exit.UsageError{Text: "only systemd runs this command", Hint: "to reload the agent: systemctl reload orch"}
			}
			err := reload.Start(cmd.Context(), args[0], func(line []string) string { return dataDirIn(env, line) })
			if errors.Is(err, reload.ErrOtherCommand) {
				return api.Errorf(api.Stale, "%v", err).
					WithHint("restart the agent, which closes open connections: systemctl restart %s", args[0])
			}
			return err
		},
	}
}

// dataDirIn returns the data directory of an agent with that command line. It reads no other flag, since those may be what is wrong.
func dataDirIn(env *console.Env, line []string) string {
	dir := cmp.Or(env.Getenv(cli.FlagVariable("data-dir")), cli.DefaultDataDir(env))
	for i, arg := range line {
		if value, ok := strings.CutPrefix(arg, "--data-dir="); ok {
			dir = value
		} else if arg == "--data-dir" && i+1 < len(line) {
			dir = line[i+1]
		}
	}
	return dir
}

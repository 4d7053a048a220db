package agent

import (
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// unit is the systemd unit of the agent. The packages have the same file.
//
//go:embed orch.service
var unit string

// Where the packages put the program and the unit. orch systemd replaces packageBinary in the unit with the real path.
const (
	packageBinary = "/usr/bin/orch"
	packageUnit   = "/usr/lib/systemd/system/orch.service"
)

// isPackaged reports whether a package has installed this program, and so its unit too.
func isPackaged() bool {
	self, _ := os.Executable() // "" is no package's
	_, err := os.Stat(packageUnit)
	return self == packageBinary && err == nil
}

// enableCommand returns the command line that has systemd run this program as the agent.
func enableCommand() string {
	if isPackaged() {
		return "systemctl enable --now orch"
	}
	return "orch systemd > /etc/systemd/system/orch.service && systemctl enable --now orch"
}

// NewSystemdCommand returns the command orch systemd.
func NewSystemdCommand(env *console.Env) *cobra.Command {
	var binary string
	cmd := &cobra.Command{
		Use:   "systemd",
		Short: "Print a systemd unit for the agent",
		Long: `Print a systemd unit that keeps the agent running on this host. To pass flags to orch start, set
variables in /etc/orch/env (mode 0600), such as ORCH_ADVERTISE=100.64.0.3 for --advertise
100.64.0.3.

The .deb and .rpm packages already include this unit. Creating /etc/systemd/system/orch.service
overrides the packaged unit.`,
		Example: `  orch systemd > /etc/systemd/system/orch.service && systemctl enable --now orch`,
		Args:    cli.NoArguments,
		RunE: func(*cobra.Command, []string) error {
			if path, err := os.Executable(); binary == "" && err == nil {
				binary = path
			}
			if !filepath.IsAbs(binary) || strings.ContainsAny(binary, " \t\n\"'\\%$") {
				return exit.Usagef("--binary %q: expected an absolute path without spaces or quotes", binary)
			}
			if isPackaged() {
				env.Report().Notef("note: the package already provides %s, which /etc/systemd/system/orch.service would override. "+
					"To change settings: systemctl edit orch", packageUnit)
			}
			_, err := fmt.Fprint(env.Stdout, strings.ReplaceAll(unit, packageBinary, binary))
			return err
		},
	}
	cmd.Flags().StringVar(&binary, "binary", "", "`PATH` of the orch binary that the unit runs (default this binary)")
	return cmd
}

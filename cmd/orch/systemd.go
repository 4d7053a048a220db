package main

import (
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

//go:embed orch.service
var unit string

// unitBinary is the path of the orch binary in the embedded systemd unit, which orch systemd replaces with the real one.
const unitBinary = "/usr/local/bin/orch"

func newSystemdCommand(env *cli.Env) *cobra.Command {
	var binary string
	cmd := &cobra.Command{
		Use:   "systemd",
		Short: "Print a systemd unit for the agent",
		Long: `Print a systemd unit that keeps the agent of this machine running. Put flags of orch
start into /etc/orch/env (mode 0600) as variables: ORCH_ADVERTISE=100.64.0.3 for
--advertise 100.64.0.3.`,
		Example: `  orch systemd > /etc/systemd/system/orch.service && systemctl enable --now orch`,
		Args:    cli.NoArguments,
		RunE: func(*cobra.Command, []string) error {
			if path, err := os.Executable(); binary == "" && err == nil {
				binary = path
			}
			if !filepath.IsAbs(binary) || strings.ContainsAny(binary, " \t\n\"'\\%$") {
				return exit.Usagef("--binary %q: want the absolute path of the program, without spaces and quotes", binary)
			}
			_, err := fmt.Fprint(env.Stdout, strings.Replace(unit, unitBinary, binary, 1))
			return err
		},
	}
	cmd.Flags().StringVar(&binary, "binary", "", "`PATH` of the program that the unit runs (default this one)")
	return cmd
}

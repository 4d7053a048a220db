package lab

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

func newScenarioReportCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "report FOLDER",
		Short: "Regenerate the reports of a result without rerunning it",
		Long: `Regenerate the tables, charts and pages in a result directory from its recorded events. Use this
after upgrading orch, or if the reports were deleted or changed.`,
		Example: "  orch scenario report one-dies-2026-01-31-120000",
		Args:    oneScenario,
		RunE: func(_ *cobra.Command, args []string) error {
			r, err := results.Read(args[0])
			if err != nil {
				return exit.Usagef("%v", err)
			}
			r.Owner = sudoUser(env)
			if err := writeReports(env, r, args[0]); err != nil {
				return err
			}
			fmt.Fprintf(env.Stdout, "%s\n", output.Clean(args[0]))
			return nil
		},
	}
}

package lab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/scenarios/experiment"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

func newScenarioSchemaCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print a JSON schema of scenario files, for editors",
		Long: `Print a JSON schema for scenario files, covering all steps, node selectors and measures. For
completion and validation in editors with the YAML language server, start the file with:

  # yaml-language-server: $schema=scenario.schema.json`,
		Example: "  orch scenario schema > scenario.schema.json",
		Args:    cli.NoArguments,
		RunE: func(*cobra.Command, []string) error {
			_, err := env.Stdout.Write(experiment.Schema())
			return err
		},
	}
}

func newScenarioDiffCommand(env *console.Env) *cobra.Command {
	f := cli.FormatFlags{Allowed: []string{"table", "json", "ndjson", "csv"}}
	cmd := &cobra.Command{
		Use:   "diff A B",
		Short: "Show significant differences between two results",
		Long: `Compare two result directories created by orch scenario run. If an argument is a scenario
instead of a directory, it is run first. Small differences may go undetected with few runs. A
warning is printed if the results have different faults or profiles, or were measured by
different rules. P is from a two-sided permutation test of the runs' ranks (Mann-Whitney U).`,
		Example: "  orch scenario diff before after\n  orch scenario diff mine.yaml other.yaml",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 2 {
				return exit.Usagef("%s requires exactly two results, got %d", cmd.CommandPath(), len(args))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			both := make([]*results.Result, 2)
			for _, arg := range args {
				if info, err := os.Stat(arg); err == nil && info.IsDir() {
					continue
				}
				if _, _, err := readScenario(arg); err != nil { // before the other one runs for long
					return err
				}
			}
			for i, arg := range args {
				dir, err := resultOf(cmd.Context(), env, arg, "ab"[i:i+1])
				if err != nil {
					return err
				}
				both[i], err = results.Read(dir)
				if err != nil {
					return exit.Usagef("%v", err)
				}
			}
			for _, warning := range results.Mismatches(both[0], both[1]) {
				env.Report().Warnf("%s", warning)
			}
			return printDifferences(env, f.Options, results.Compare(both[0], both[1]))
		},
	}
	return cli.WithFormat[results.Difference](env, cmd, &f, "table")
}

// resultOf returns the results directory for an argument of orch scenario diff. If arg is not a directory, it is run as a scenario
// first, into a new directory whose name contains which ("a" or "b").
func resultOf(ctx context.Context, env *console.Env, arg, which string) (string, error) {
	if info, err := os.Stat(arg); err == nil && info.IsDir() {
		return arg, nil
	}
	self, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("cannot locate the orch binary: %w", err)
	}
	dir := "diff-" + which + "-" + env.Now().Format("2006-01-02-150405")
	run := exec.CommandContext(ctx, self, "scenario", "run", arg, "--dir", dir)
	run.Stdout, run.Stderr = env.Stderr, env.Stderr // stdout is for the comparison
	run.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	run.Cancel = func() error { return run.Process.Signal(syscall.SIGTERM) } // lets it stop its nodes
	err = run.Run()
	var ended *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case errors.As(err, &ended) && ended.ExitCode() == exit.Failed: // something is not as expected, and the result is complete
		return dir, nil
	case errors.As(err, &ended) && ended.Exited():
		return "", exit.Status(ended.ExitCode())
	}
	return dir, err
}

func printDifferences(env *console.Env, o output.Options, all []results.Difference) error {
	if len(all) == 0 {
		return exit.Usagef("cannot compare the results: no measurement was taken with the same settings in both; " +
			"run both scenarios with the same --nodes, and the same lists of values, such as weights")
	}
	median := func(head, key string, get func(results.Difference) results.Number) output.Column[results.Difference] {
		return output.Column[results.Difference]{Head: head, Key: key,
			Cell:  func(d results.Difference) string { return results.ShowMeasure(get(d), d.Measure) },
			Value: func(d results.Difference) string { return fmt.Sprint(float64(get(d))) }}
	}
	err := output.Printer[results.Difference]{Columns: []output.Column[results.Difference]{
		{Head: "CASE", Key: "case", Cell: func(d results.Difference) string { return cmp.Or(d.Case, "-") }},
		{Head: "MEASURE", Key: "measure", Cell: func(d results.Difference) string { return d.Measure }},
		median("MEDIAN OF A", "a", func(d results.Difference) results.Number { return d.A }),
		median("MEDIAN OF B", "b", func(d results.Difference) results.Number { return d.B }),
		{Head: "RUNS", Cell: func(d results.Difference) string { return fmt.Sprintf("%d and %d", d.RunsA, d.RunsB) }},
		{Head: "P", Key: "p", Cell: func(d results.Difference) string { return fmt.Sprintf("%.3f", d.P) }},
		{Head: "RESULT", Key: "differs", Cell: differenceText, Value: func(d results.Difference) string { return fmt.Sprint(d.Differs) }},
	}}.PrintAll(env.Stdout, o, all)
	if err != nil {
		return err
	}

	switch {
	case slices.ContainsFunc(all, func(d results.Difference) bool { return d.TooFew }):
		env.Report().Notef("Too few runs to compare. Run both scenarios with --repeat %d or more.", quickRuns)
	case !slices.ContainsFunc(all, func(d results.Difference) bool { return d.Differs }):
		env.Report().Notef("no difference found")
	}
	return nil
}

func differenceText(d results.Difference) string {
	switch {
	case d.TooFew:
		return "too few runs to tell"
	case !d.Differs:
		return "no difference found"
	case d.A == 0 || d.A == d.B || d.B == results.Number(results.Never) || d.A == results.Number(results.Never):
		return "differs"
	}
	if ratio := float64(d.B) / float64(d.A); ratio >= 2 {
		return fmt.Sprintf("%.3g times as much", ratio)
	}
	return fmt.Sprintf("%+.0f%%", 100*(float64(d.B)/float64(d.A)-1))
}

package lab

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/text"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// NewScenarioCommand returns the command orch scenario with its subcommands. Version is that of this program, and is recorded in the
// results of experiments.
func NewScenarioCommand(env *console.Env, version api.Version) *cobra.Command {
	cmd := &cobra.Command{
		Use:        "scenario",
		SuggestFor: []string{"experiment", "chaos"},
		Short:      "Measure what clusters do when nodes fail",
		Long: `Run an experiment repeatedly, each time with new nodes on this host, and write statistics,
tables and charts to a directory. An experiment is defined in a short file:

` + exampleScenario() + `
Without an image, a job runs processes that sleep, and no Docker is needed. The experiments
do not affect the cluster that this host belongs to.

` + scenarioReference(),
	}
	return cli.Parent(cmd, newScenarioRunCommand(env, version), newScenarioListCommand(env),
		newScenarioShowCommand(env), newScenarioReportCommand(env), newScenarioDiffCommand(env), newScenarioSchemaCommand(env))
}

// exampleScenario returns the built-in scenario one-dies, indented for the help text.
func exampleScenario() string {
	s, _ := experiment.Text("one-dies") // it is part of the program
	return "  " + strings.ReplaceAll(strings.TrimSpace(s), "\n", "\n  ") + "\n"
}

// scenarioReference returns the part of the help text that lists the steps, node selectors and measures of scenario files.
func scenarioReference() string {
	const tableWidth = 76 // help has 80 columns, and indents these tables by four

	var b strings.Builder
	list := func(title string, t *output.Table) {
		fmt.Fprintf(&b, "%s:\n\n  %s\n\n", title, strings.Join(t.Fit(tableWidth), "\n  "))
	}
	steps := &output.Table{}
	for _, k := range experiment.Kinds {
		steps.Add(k.Name, k.About)
		for _, key := range k.OwnKeys() {
			name := key.Name
			if name == k.Short {
				name += " *"
			}
			steps.Add("  "+name, key.About)
		}
	}
	list("Steps and their options (* marks the default option: kill: n2 is short for kill: {node: n2})", steps)
	targets := &output.Table{}
	for _, s := range experiment.Selectors {
		targets.Add(s.Example, s.About)
	}
	list("Node selectors", targets)
	measures := &output.Table{}
	for _, m := range experiment.Measures {
		measures.Add(m.Name, m.About)
	}
	ofJob := experiment.MeasureNamed(experiment.TasksOf + "JOB")
	measures.Add(ofJob.Name, ofJob.About)
	list("Measures", measures)
	b.WriteString(`An expectation tests a statistic over all runs, such as expect: {repaired.p90: < 5s}. The
statistics are ` + strings.Join(experiment.Figures, ", ") + `. The median and p90 use one value per run, such as the
mean of its tasks; min and max cover every single fault, start and task.

A setting with several values, such as nodes: [3, 5] or wait: [0s, 5s], is tried with each of
them. This works for nodes, profile, nat, weights and all options except names, spec and
steps. For several commands or sets of constraints, write a list of lists. The results say
which cases differ beyond the noise, by the test of orch scenario diff.

To try other weights of the score on all nodes, quote each case in the notation of orch
simulate --weights. Terms that you omit keep their weight:

  weights: [default, "fit=2,balance=0", "siblings=0"]

For nodes of different sizes or with labels, list them in groups. The list repeats if --nodes
or join needs more nodes:

  nodes:
    - {count: 2, cpus: 8, memory: 16GiB, labels: {zone: a}}
    - {cpus: 2, labels: {zone: b}}

` +
		"The default profile, fast, detects failures sooner than real nodes do. For real timing, set profile: lan.\n\n" +
		"With nat: true, the nodes are public servers and hosts behind NAT, as with orch lab up --nat.\nThis requires Linux and root.")
	return b.String()
}

// readScenario parses the scenario that arg names, which is a built-in scenario or else a file. It also returns the scenario's name:
// arg without directory and extension.
func readScenario(arg string) (f experiment.File, name string, err error) {
	s, known := experiment.Text(arg)
	if !known {
		s, err = text.ReadFile(arg)
	}
	if errors.Is(err, fs.ErrNotExist) {
		wrong := exit.Usagef("no file or built-in scenario named %.200s", arg)
		wrong.Hint = "built-in scenarios (orch scenario list): " + strings.Join(experiment.BuiltIn(), ", ")
		return f, "", wrong
	}
	if err != nil {
		return f, "", exit.Usagef("cannot read %.200s: %v", arg, err)
	}
	f, err = experiment.Parse(arg, s)
	if err != nil {
		return f, "", &exit.UsageError{Text: err.Error(), Hint: "for the file format, run: orch scenario --help"}
	}
	return f, strings.TrimSuffix(filepath.Base(arg), filepath.Ext(arg)), nil
}

// scenarioNames is the shell completion that offers the names of the built-in scenarios, and files.
func scenarioNames(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return experiment.BuiltIn(), cobra.ShellCompDirectiveDefault
}

// A scenario is a row of orch scenario list: a built-in scenario, and the question that it answers.
type scenario struct {
	Name     string `json:"name"`
	Question string `json:"question"`
}

func newScenarioListCommand(env *console.Env) *cobra.Command {
	var f cli.FormatFlags
	cmd := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the built-in scenarios",
		Example: `  orch scenario list
  orch scenario list -o json`,
		Args: cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var all []scenario
			for _, name := range experiment.BuiltIn() {
				file, _, err := readScenario(name)
				if err != nil {
					return err
				}
				all = append(all, scenario{name, file.Question})
			}
			name := func(s scenario) string { return s.Name }
			f.MaxCell = 0 // a question is to be read
			return output.Printer[scenario]{Name: name, Columns: []output.Column[scenario]{
				{Head: "NAME", Key: "name", Cell: name},
				{Head: "QUESTION", Key: "question", Cell: func(s scenario) string { return s.Question }},
			}}.PrintAll(env.Stdout, f.Options, all)
		},
	}
	return cli.WithFormat[scenario](env, cmd, &f, "table")
}

func newScenarioShowCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "show NAME",
		Short:   "Print the file of a built-in scenario",
		Example: "  orch scenario show one-dies > mine.yaml",
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return experiment.BuiltIn(), cobra.ShellCompDirectiveNoFileComp
		},
		Args: oneScenario,
		RunE: func(_ *cobra.Command, args []string) error {
			s, known := experiment.Text(args[0])
			if !known {
				return exit.Usagef("scenario %.80q not found; available: %s", args[0], strings.Join(experiment.BuiltIn(), ", "))
			}
			_, err := env.Stdout.Write([]byte(s))
			return err
		},
	}
}

// oneScenario is a [cobra.PositionalArgs] that requires exactly one argument, which is not empty.
func oneScenario(cmd *cobra.Command, args []string) error {
	if len(args) != 1 || args[0] == "" {
		return exit.Usagef("%s requires exactly one scenario, got %d", cmd.CommandPath(), len(args))
	}
	return nil
}

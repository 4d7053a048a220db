package lab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/scenarios/experiment/live"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/lab/daemon"
)

// quickRuns is how many runs --quick makes: the fewest that give an interval with 95% confidence.
const quickRuns = 6

// A scenarioRun holds the flags of orch scenario run.
type scenarioRun struct {
	env     *console.Env
	version api.Version // of this program, for the results
	format  cli.FormatFlags
	dir     string
	quick   bool
	repeat  int
	nodes   []int
	seed    uint64
	verbose bool

	enclosed string // if enclose started this process: the directory that it made for the lab
}

func newScenarioRunCommand(env *console.Env, version api.Version) *cobra.Command {
	s := &scenarioRun{env: env, version: version, format: cli.FormatFlags{Allowed: []string{"table", "json", "ndjson", "csv"}}}
	cmd := &cobra.Command{
		Use:   "run FILE|NAME",
		Short: "Run a scenario and write a folder with the results",
		Long: `Run a scenario file or a built-in scenario. Each run starts new nodes on this host and stops
them afterwards. Ctrl-C stops the experiment and keeps the completed runs.

The raw data is in runs.csv, samples.csv (each fault or start), tasks.csv and events.jsonl. The
result's README.md explains the columns. With sudo, the results belong to the user who called it.

The exit code is 6 if an expectation is not met.`,
		Example: `  orch scenario run one-dies --quick
  orch scenario run mine.yaml --repeat 20 --nodes 3,5,10`,
		Args:              oneScenario,
		ValidArgsFunction: scenarioNames,
		RunE:              s.run,
	}
	f := cmd.Flags()
	f.BoolVar(&s.quick, "quick", false, fmt.Sprintf("do only %d runs, with the first node count", quickRuns))
	f.IntVar(&s.repeat, "repeat", 0, "run each combination `N` times, overriding the file")
	f.IntSliceVar(&s.nodes, "nodes", nil, "start `N,...` nodes, overriding the file")
	f.StringVar(&s.dir, "dir", "", "write the results to this new `FOLDER` (default: the scenario's name and a timestamp)")
	f.Uint64Var(&s.seed, "seed", 1, "seed `NUMBER` for arrivals, and for random node selectors such as \"any two\"")
	f.BoolVarP(&s.verbose, "verbose", "v", false, "print each action on a node")
	f.StringVar(&s.enclosed, "enclosed", "", "")
	_ = f.MarkHidden("enclosed") // the flag exists
	return cli.WithFormat[results.Figure](env, cmd, &s.format, "table")
}

// enclose runs the same command line again as a [daemon.Command], so that no node is left behind if either process is killed. It
// returns the exit code of that run as an error.
func (s *scenarioRun) enclose(ctx context.Context, driver string) (err error) {
	dir, err := os.MkdirTemp("", "orch-")
	if err != nil {
		return fmt.Errorf("cannot start the experiment: %w", err)
	}
	defer func() {
		if left := removeLab(context.WithoutCancel(ctx), dir); left != nil {
			err = errors.Join(err, left)
		}
	}()

	cmd, err := daemon.Command(driver, true, append(os.Args[1:], "--enclosed="+dir)...)
	if err != nil {
		return err
	}
	cmd.Stdin = s.env.Stdin // the scenario's file may be /dev/stdin
	cmd.Stdout, cmd.Stderr = s.env.Stdout, s.env.Stderr
	cmd.SysProcAttr.Setpgid = true // Ctrl-C reaches only this process, which passes it on
	runtime.LockOSThread()         // the command ends with the thread that starts it
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("cannot start the experiment: %w", err)
	}
	defer context.AfterFunc(ctx, func() { _ = cmd.Process.Signal(syscall.SIGTERM) })() // it fails if the command has ended
	err = cmd.Wait()
	var ended *exec.ExitError
	if errors.As(err, &ended) && ended.Exited() {
		return exit.Status(ended.ExitCode())
	}
	return err
}

func (s *scenarioRun) run(cmd *cobra.Command, args []string) error {
	r, err := s.prepare(cmd, args[0])
	if err != nil {
		return err
	}

	info, err := os.Stat(args[0])
	isPipe := err == nil && !info.Mode().IsRegular() && !info.IsDir() // a second process could not read the scenario again
	if s.enclosed == "" && runtime.GOOS == "linux" && !isPipe {
		return s.enclose(cmd.Context(), r.File.Driver())
	}

	var cfg live.Config
	if s.enclosed != "" {
		cfg.Dir = filepath.Join(s.enclosed, "nodes")
		defer os.Remove(s.enclosed) // the parent may have been killed

		// The kernel sends SIGTERM once for each thread of a dying parent, and a second signal would abort the cleanup.
		defer s.env.Notify(make(chan os.Signal, 1), syscall.SIGTERM)()
	}

	if err := r.Create(s.dir); err != nil {
		return fmt.Errorf("cannot create the results directory: %w", err)
	}
	cfg.Binary, err = os.Executable()
	if err != nil {
		return fmt.Errorf("cannot locate the orch binary: %w", err)
	}
	if s.verbose {
		cfg.Log = s.env.Stderr
	}
	s.env.Report().Notef("%s", r.File.Question)
	s.env.Report().Notef("%s; writing results to %s", output.Count(r.Planned, "run"), s.dir)
	if r.File.Has("unplug") && !live.UsesNetwork(cmd.Context(), r.File) {
		s.env.Report().Warnf("%s", lab.FreezeWarning(live.WhyNoNetwork(cmd.Context(), r.File)))
	}
	err = live.Experiment(cmd.Context(), cfg, r, s.dir, func(run results.Run) { s.tell(r, run) })
	if step, ok := errors.AsType[*live.StepError](err); ok {
		err = exit.Usagef("%s:%d: %s: %v", args[0], step.Step.Line, step.Step, err)
	}
	if len(r.Runs) == 0 { // the folder has nothing to keep
		return errors.Join(err, os.RemoveAll(s.dir))
	}
	if reports := writeReports(s.env, r, s.dir); reports != nil {
		return errors.Join(err, reports)
	}
	return errors.Join(err, s.conclude(r))
}

// prepare reads the scenario, applies the flags, and checks that this machine can run it.
func (s *scenarioRun) prepare(cmd *cobra.Command, arg string) (*results.Result, error) {
	f, name, err := readScenario(arg)
	if err != nil {
		return nil, err
	}
	if s.quick {
		f.Repeat, f.Nodes = quickRuns, f.Nodes[:min(1, len(f.Nodes))]
	}
	if cmd.Flags().Changed("repeat") {
		f.Repeat = s.repeat
	}
	if cmd.Flags().Changed("nodes") {
		f.Nodes = s.nodes
	}
	if err := f.Check(); err != nil {
		return nil, exit.Usagef("%v", err)
	}
	if err := live.Lacks(f); err != nil {
		return nil, err
	}
	now := s.env.Now()
	if s.dir == "" {
		s.dir = name + "-" + now.Format("2006-01-02-150405")
	}
	if exists(s.dir) {
		return nil, exit.Usagef("--dir: %s already exists; specify a new directory", s.dir)
	}
	r := &results.Result{
		File: f, Owner: sudoUser(s.env),
		Name: name, Version: s.version.Version, Commit: s.version.Commit, Machine: live.Machine(), Began: now.Round(0), Seed: s.seed,
		Nodes: f.Nodes, Planned: f.Repeat * len(f.Cases()), Runs: []results.Run{},
	}
	nodes := ""
	if len(f.Nodes) > 0 {
		nodes = " --nodes " + strings.Trim(strings.ReplaceAll(fmt.Sprint(f.Nodes), " ", ","), "[]")
	}
	r.Command = fmt.Sprintf("orch scenario run %s --repeat %d%s --seed %d", results.ScenarioFile, f.Repeat, nodes, s.seed)
	if live.UsesNetwork(cmd.Context(), f) {
		r.Command = "sudo " + r.Command
	}
	return r, nil
}

// tell prints one line to stderr with the number and the measured values of a run that has ended.
func (s *scenarioRun) tell(r *results.Result, run results.Run) {
	var line strings.Builder
	fmt.Fprintf(&line, "run %d of %d", run.Number, r.Planned)
	if run.Case != "" {
		line.WriteString(", " + run.Case)
	}
	separator := ": "
	for _, m := range r.File.Measure {
		if v, ok := run.Values[m]; ok {
			fmt.Fprintf(&line, "%s%s %s", separator, m, results.ShowMeasure(v, m))
			separator = ", "
		}
	}
	if run.HitNothing() && slices.Contains(r.File.Measure, "repaired") {
		line.WriteString(" (nothing to repair)")
	}
	if run.Failed != "" {
		line.WriteString(" (" + run.Failed + ")")
	}
	s.env.Report().Notef("%s", line.String())
}

// conclude prints the summary statistics of all runs and the verdict on each expectation. It returns exit code 6 if an expectation
// does not hold.
func (s *scenarioRun) conclude(r *results.Result) error {
	if err := figurePrinter().PrintAll(s.env.Stdout, s.format.Options, r.Figures()); err != nil {
		return err
	}
	s.env.Report().Notef("%s", r.Summary())
	s.env.Report().Notef("%s", r.Conditions())
	for _, sentence := range r.Contrasts() {
		s.env.Report().Notef("%s", sentence)
	}
	for _, w := range r.Warnings() {
		s.env.Report().Warnf("%s", w)
	}
	failed := false
	for _, v := range r.Verdicts() {
		word := "as expected"
		if !v.Held {
			word, failed = "NOT as expected", true
		}
		s.env.Report().Notef("%s: %s, measured %s",
			strings.TrimSpace(word+" "+v.Case), v.Text, v.Measured())
	}
	if abs, err := filepath.Abs(s.dir); err == nil {
		s.env.Report().Notef("results: %s, after %s", abs, time.Duration(r.Took*float64(time.Second)).Round(time.Second))
	}
	if failed {
		return exit.Status(exit.Failed)
	}
	return nil
}

func figurePrinter() output.Printer[results.Figure] {
	column := func(head, key string, get func(results.Figure) results.Number) output.Column[results.Figure] {
		return output.Column[results.Figure]{Head: head, Key: key,
			Cell:  func(f results.Figure) string { return results.ShowMeasure(get(f), f.Measure) },
			Value: func(f results.Figure) string { return fmt.Sprint(float64(get(f))) }}
	}
	return output.Printer[results.Figure]{
		Name: func(f results.Figure) string { return f.Measure },
		Columns: []output.Column[results.Figure]{
			{Head: "CASE", Key: "case", Cell: func(f results.Figure) string { return cmp.Or(f.Case, "-") }},
			{Head: "MEASURE", Key: "measure", Cell: func(f results.Figure) string { return f.Measure }},
			{Head: "RUNS", Key: "runs", Cell: func(f results.Figure) string { return fmt.Sprint(f.Runs) }},
			column("MEDIAN", "median", func(f results.Figure) results.Number { return f.Median }),
			{Head: "95% INTERVAL", Cell: results.Figure.Interval},
			column("", "low", func(f results.Figure) results.Number { return f.Low }),
			column("", "high", func(f results.Figure) results.Number { return f.High }),
			column("P90", "p90", func(f results.Figure) results.Number { return f.P90 }),
			column("MAX", "max", func(f results.Figure) results.Number { return f.Max }),
			{Key: "fault", Cell: func(f results.Figure) string { return f.Fault }},
			{Key: "profile", Cell: func(f results.Figure) string { return f.Profile }},
		},
	}
}

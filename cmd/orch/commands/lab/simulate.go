package lab

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/scenarios/trace"
)

// A simulation is the result of orch simulate, as -o json prints it: how orch's bidding has placed the tasks of a trace and, in
// Beside, how the rules have that it is compared with.
type simulation struct {
	trace.Result
	Speed  float64        `json:"decisions_per_second"`
	Beside []trace.Result `json:"beside"`

	Comparison []trace.Summary `json:"comparison,omitempty"` // only with --weights or --repeat
}

// NewSimulateCommand returns the command orch simulate.
func NewSimulateCommand(env *console.Env) *cobra.Command {
	var nodes, tasks string
	var compare comparison
	cfg := trace.Config{}
	f := &cli.FormatFlags{Allowed: []string{"table", "json"}}
	cmd := &cobra.Command{
		Use:   "simulate --nodes FILE --tasks FILE",
		Short: "Simulate task placement for a workload trace",
		Long: `Simulate how orch places the tasks of a trace on its nodes, and compare the result with best-fit
and random placement. The tasks are repeated until no more fit. GPUs are ignored.

The files are CSV: ` + trace.Columns + `.
Each row of tasks is a service, and can have a column replicas. Other columns are ignored with a warning.

The row "orch with moves" also moves up to four tasks to free capacity for a task that fits nowhere,
until the first refusal. It assumes that every task may move, and is left out with --pack.

SERVICES LOST is how many services the worst failure of one node would leave without a replica,
once each row has been placed once.

--weights compares another fitness function with that of real nodes, which is
` + trace.DefaultWeights() + `.
Terms that you omit keep their weight. Only the first three differ between simulated nodes.
With --weights or --repeat, each run shuffles the rows, and the table shows medians with their
95% confidence intervals. With -o json, comparison[].results has the values of each run.`,
		Example: `  orch simulate --nodes nodes.csv --tasks tasks.csv --pack
  orch simulate --nodes nodes.csv --tasks tasks.csv --weights fit=2,balance=0 \
    --weights siblings=0 --repeat 20
  orch simulate --nodes nodes.csv --tasks tasks.csv -o json | jq \
    .allocated.cpu.first_refusal`,
		Args: cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if nodes == "" || tasks == "" {
				return exit.Usagef("orch simulate needs --nodes and --tasks")
			}
			if cfg.Rate < 0 || cfg.Gossip < 0 {
				return exit.Usagef("--rate and --gossip cannot be negative")
			}
			if err := compare.parse(cmd, env.Report()); err != nil {
				return err
			}

			on, err := readTrace(env.Report(), nodes, trace.ReadNodes)
			if err != nil {
				return err
			}
			these, err := readTrace(env.Report(), tasks, trace.ReadTasks)
			if err != nil {
				return err
			}

			if err := trace.CheckSize(on, these); err != nil {
				return exit.Usagef("%s: %v", tasks, err)
			}

			began := time.Now()
			s := simulation{Result: trace.Place(on, these, trace.Orch, cfg)}
			s.Speed = float64(int(float64(s.Decisions) / time.Since(began).Seconds()))
			for _, rule := range otherRules(cfg) {
				s.Beside = append(s.Beside, trace.Place(on, these, rule, cfg))
			}

			s.Comparison, err = compare.run(cmd.Context(), on, these, cfg)
			if err != nil {
				return err
			}
			return s.print(env.Stdout, f)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&nodes, "nodes", "", "read the nodes from `FILE`")
	flags.StringVar(&tasks, "tasks", "", "read the tasks from `FILE`, in order of arrival")
	flags.BoolVar(&cfg.Pack, "pack", false, "fill up one node after the other, as orch run --pack does")
	flags.IntVar(&cfg.Rate, "rate", 100, "number of `TASKS` that arrive per second")
	flags.DurationVar(&cfg.Gossip, "gossip", time.Second, "`AGE` of each node's information about other nodes")
	flags.Uint64Var(&cfg.Seed, "seed", 1, "random seed; the same `NUMBER` gives the same result")
	flags.StringArrayVar(&compare.texts, "weights", nil, "scoring weights to compare, as `TERM=WEIGHT,...`; can be repeated")
	flags.IntVar(&compare.runs, "repeat", 0, fmt.Sprintf("run each rule `N` times (default %d with --weights)", defaultSimulations))
	return cli.WithFormat[trace.Result](env, cmd, f, "table")
}

// otherRules returns the rules that are compared with orch's auction. Packed tasks never move.
func otherRules(cfg trace.Config) []string {
	if cfg.Pack {
		return []string{trace.BestFit, trace.Random}
	}
	return []string{trace.BestFit, trace.Random, trace.OrchWithMoves}
}

// readTrace opens a CSV file of nodes or tasks and parses it with read. Any failure is a usage error.
func readTrace[T any](report output.Reporter, name string, read func(io.Reader) ([]T, []string, error)) ([]T, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, &exit.UsageError{Text: err.Error(), Hint: "specify a CSV file"}
	}
	defer file.Close()
	all, ignored, err := read(file)
	if err != nil {
		return nil, &exit.UsageError{Text: fmt.Sprintf("%s: %v", name, err), Hint: "for the file format, run: orch simulate --help"}
	}

	if len(ignored) > 0 {
		report.Warnf("%s: ignoring columns: %.200s", name, strings.Join(ignored, ", "))
	}
	return all, nil
}

func (s simulation) print(w io.Writer, f *cli.FormatFlags) error {
	if f.Format == "json" {
		return json.NewEncoder(w).Encode(s)
	}
	if s.Comparison != nil {
		return printComparison(w, s.Comparison)
	}

	t := &output.Table{}
	t.Add("RULE", "CPUS AT FIRST REFUSAL", "CPUS WHEN FULL", "MEMORY AT FIRST REFUSAL", "MEMORY WHEN FULL", "TASKS", "SERVICES LOST", "MOVES")
	for _, r := range append([]trace.Result{s.Result}, s.Beside...) {
		cpus, memory := r.Allocated["cpu"], r.Allocated["memory"]
		t.Add(r.Rule, percent(cpus.FirstRefusal), percent(cpus.Saturated), percent(memory.FirstRefusal),
			percent(memory.Saturated), strconv.Itoa(r.Placed), strconv.Itoa(r.ServicesLost), strconv.Itoa(r.Moves))
	}
	for _, line := range t.Lines() {
		fmt.Fprintln(w, line)
	}
	fmt.Fprintf(w, "\norch queried %.1f nodes per task and made %.0f decisions per second", s.Calls, s.Speed)
	for _, code := range slices.Sorted(maps.Keys(s.Refusals)) {
		fmt.Fprintf(w, "; %d refusals: %s", s.Refusals[code], code)
	}
	_, err := fmt.Fprintln(w)
	return err
}

func percent(share float64) string { return fmt.Sprintf("%.1f %%", 100*share) }

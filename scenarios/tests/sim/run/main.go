// Command run runs many simulations and reports the results. Its output depends only on its flags,
// except for the duration, which it prints to stderr.
package main

import (
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/scenarios/tests/sim"
)

// memory is how much the runs may allocate before garbage is collected.
const memory = 1 << 30

// options says what to run. The flags fill it in.
type options struct {
	runs    int
	seed    uint64
	trace   bool
	scripts []sim.Script
}

func main() {
	var o options
	pflag.IntVar(&o.runs, "runs", 1000, "how many simulations to run")
	pflag.Uint64Var(&o.seed, "seed", 0, "seed of the first simulation of each script; the next ones count up")
	pflag.BoolVar(&o.trace, "trace", false, "print everything that happens in each run")
	script := pflag.String("script", "", "run only this script: "+scriptNames())
	pflag.Parse()
	if pflag.NArg() > 0 || o.runs < 1 {
		fmt.Fprintln(os.Stderr, "run: there are no arguments, and --runs is 1 or more; --script NAME chooses a script")
		os.Exit(2)
	}
	o.scripts = sim.Scripts()
	if s, ok := sim.Lookup(*script); ok {
		o.scripts = []sim.Script{s}
	} else if *script != "" {
		fmt.Fprintf(os.Stderr, "run: there is no script %q; the scripts are: %s\n", *script, scriptNames())
		os.Exit(2)
	}
	debug.SetGCPercent(-1) // most garbage is short-lived, so collect it rarely
	debug.SetMemoryLimit(memory)
	began := time.Now()
	ok := o.report(o.sweep())
	fmt.Fprintf(os.Stderr, "%d runs in %s\n", o.runs, time.Since(began).Round(time.Millisecond))
	if !ok {
		os.Exit(1)
	}
}

func scriptNames() string {
	var out []string
	for _, s := range sim.Scripts() {
		out = append(out, s.Name)
	}
	return strings.Join(out, ", ")
}

// sweep runs all plans, in parallel unless the runs are traced.
func (o *options) sweep() []sim.Result {
	plans := sim.Sweep(o.scripts, o.runs, o.seed)
	results := make([]sim.Result, len(plans))
	workers := runtime.NumCPU()
	var tell func(string)
	if o.trace {
		workers, tell = 1, func(line string) { fmt.Println(line) }
	}
	var next atomic.Int64
	var group sync.WaitGroup
	for range workers {
		group.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(plans)); i = next.Add(1) - 1 {
				results[i] = sim.Run(plans[i], tell)
			}
		})
	}
	group.Wait()
	return results
}

// report prints a summary, and all steps of the first run that broke a promise.
func (o *options) report(results []sim.Result) bool {
	var events, starts, auctions, acked int
	var settled time.Duration
	steps, broken := map[string]int{}, []sim.Result{}
	for _, r := range results {
		events = events + r.Events
		starts = starts + r.Starts
		auctions = auctions + r.Auctions
		acked = acked + r.Acked
		settled = max(settled, r.Settled)
		for _, st := range r.Plan.Steps {
			steps[st.Do]++
		}
		if r.Violation != nil {
			broken = append(broken, r)
		}
	}
	fmt.Printf("%d runs from seed %d: %d events, %d writes acknowledged, %d auctions, %d starts; settled within %s\n",
		len(results), o.seed, events, acked, auctions, starts, settled.Round(time.Second))
	fmt.Println("steps:", sim.Counts(steps))
	for _, r := range broken {
		fmt.Printf("%s: %v\n", r.Plan, r.Violation)
	}
	fmt.Printf("%d violations\n", len(broken))
	if len(broken) == 0 {
		return true
	}
	r := sim.Shrink(broken[0], 200)
	fmt.Printf("\nthe fewest steps that still fail in %s, on %d nodes:\n", r.Plan, r.Plan.Nodes)
	for _, st := range slices.Concat(r.Plan.Steps, r.Plan.Rest) {
		fmt.Println("  ", st)
	}
	fmt.Printf("%v\nto see everything that happens: %s\n", r.Violation, r.Plan.Command())
	return false
}

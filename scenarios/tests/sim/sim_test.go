package sim_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/sim"
)

// mixes returns the scripts that draw their steps at random.
func mixes() []sim.Script {
	return slices.DeleteFunc(sim.Scripts(), func(s sim.Script) bool { return !strings.HasPrefix(s.Name, "random-") })
}

// keeps runs a plan, and checks that it keeps the promises.
func keeps(t *testing.T, p sim.Plan) sim.Result {
	t.Helper()
	r := sim.Run(p, nil)
	if r.Violation != nil {
		t.Errorf("%s: %v (%s)", p, r.Violation, p.Command())
	}
	return r
}

// TestPromises checks the promises in a few random mixes. "make sim" does more of them.
func TestPromises(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	runs, acked, starts := 0, 0, 0
	for _, s := range mixes() {
		for seed := range uint64(14) {
			r := keeps(t, s.Plan(seed))
			runs, acked, starts = runs+1, acked+r.Acked, starts+r.Starts
		}
	}
	if runs < 40 || acked < runs || starts < 2*runs {
		t.Errorf("%d runs acknowledged only %d writes and started only %d containers", runs, acked, starts)
	}
}

func TestSameSeedSameRun(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	for seed, name := range strings.Fields(
		"random-faults random-faults random-drains random-lasting-faults all-kinds-of-jobs power-cut failover slow-machines " +
			"random-faults-behind-nat") {
		s, ok := sim.Lookup(name)
		if !ok {
			t.Fatalf("there is no script %s", name)
		}
		var lines [2][]string
		for i := range lines {
			sim.Run(s.Plan(uint64(seed)), func(line string) { lines[i] = append(lines[i], line) })
		}
		for i, line := range lines[0] {
			if i >= len(lines[1]) || lines[1][i] != line {
				t.Fatalf("%s, seed %d: line %d, %q, is different in the second run", name, seed, i, line)
			}
		}
		if len(lines[0]) != len(lines[1]) || len(lines[0]) < 10 {
			t.Errorf("%s, seed %d: %d lines in the first run, %d in the second", name, seed, len(lines[0]), len(lines[1]))
		}
	}
}

// TestScripts checks that each script is in the file of its name, and that its runs keep the promises.
func TestScripts(t *testing.T) {
	t.Parallel()
	for _, s := range sim.Scripts() {
		t.Run(s.Name, func(t *testing.T) {
			t.Parallel()
			if _, err := os.Stat("script_" + strings.ReplaceAll(s.Name, "-", "_") + ".go"); err != nil {
				t.Error(err)
			}

			// A short run has only the scripts of the most important rules.
			if !slices.ContainsFunc(mutations, func(m mutation) bool { return m.script == s.Name }) {
				testkit.Long(t)
			}

			keeps(t, s.Plan(5000))
			for _, seed := range tellingSeeds[s.Name] {
				keeps(t, s.Plan(seed))
			}
		})
	}
}

func TestTellingSeedsHaveScripts(t *testing.T) {
	for name := range tellingSeeds {
		if _, ok := sim.Lookup(name); !ok {
			t.Errorf("got seeds for %s, want a script of that name", name)
		}
	}
}

// TestSweep checks that a sweep has each script, and of each the seeds from the first on, whatever other scripts there are.
func TestSweep(t *testing.T) {
	const first = 100
	for _, scripts := range [][]sim.Script{sim.Scripts(), mixes(), sim.Scripts()[:1]} {
		plans, runs := sim.Sweep(scripts, 1000, first), map[string]uint64{}
		for _, p := range plans {
			if want := p.Script.Plan(first + runs[p.Script.Name]); p.Seed != want.Seed || !slices.Equal(p.Steps, want.Steps) {
				t.Fatalf("got %s with the steps %v, want %s with %v", p, p.Steps, want, want.Steps)
			}
			runs[p.Script.Name]++
		}
		if len(plans) != 1000 || len(runs) != len(scripts) {
			t.Errorf("got %d runs of %d scripts, want 1000 of %d", len(plans), len(runs), len(scripts))
		}
	}
}

package sim_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/sim"
)

// mixes returns the scripts that draw their steps at random.
func mixes() []sim.Script {
	return slices.DeleteFunc(sim.Scripts(), func(s sim.Script) bool { return !strings.HasPrefix(s.Name, "random-") })
}

// keeps runs a plan, and checks that it keeps the promises.
func keeps(t *testing.T, p sim.Plan) sim.Result {
	t.Helper()
	r := sim.Run(p, sim.Bug{}, nil)
	if r.Violation != nil {
		t.Errorf("%s: %v (%s)", p, r.Violation, p.Command(sim.Bug{}))
	}
	return r
}

// These seeds reach states that the first seeds of their scripts do not.
func TestRareSeeds(t *testing.T) {
	t.Parallel()
	for name, seeds := range map[string][]uint64{
		"all-kinds-of-jobs":             {57000019},
		"all-tables-lost":               {1000005},
		"connections-during-update":     {1000017, 1000027, 1000069},
		"late-gossip":                   {2005},
		"partition-heals":               {2200013},
		"placement-constraints":         {4000021},
		"power-cut":                     {31000021},
		"random-faults":                 {200980, 2100656, 31000554},
		"random-lasting-faults":         {301, 29130, 203357, 203503, 1000817, 31000340},
		"room-that-frees":               {50, 200861},
		"shared-network":                {9000000},
		"short-stalls":                  {4000019, 4000039},
		"tasks-that-finish":             {13007, 17006},
		"unhealthy-after-failed-update": {29003},
	} {
		script, ok := sim.Lookup(name)
		if !ok {
			t.Fatalf("there is no script %s", name)
		}
		for _, seed := range seeds {
			keeps(t, script.Plan(seed))
		}
	}
}

// TestPromises checks the promises in a few random mixes. "make sim" does more of them.
func TestPromises(t *testing.T) {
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
			sim.Run(s.Plan(uint64(seed)), sim.Bug{}, func(line string) { lines[i] = append(lines[i], line) })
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

// missed returns the first run of a bug's script, from its seed on, that breaks a promise because of the bug.
func missed(t *testing.T, bug sim.Bug) sim.Result {
	t.Helper()
	const seeds = 2000
	for seed := bug.Seed; seed < bug.Seed+seeds; seed++ {
		if r := sim.Run(bug.Script.Plan(seed), bug, nil); r.Violation != nil {
			return r
		}
	}
	t.Fatalf("no promise was broken in %d runs of %s without the rule that %s", seeds, bug.Script.Name, bug.Rule)
	return sim.Result{}
}

// TestBugsAreCaught checks that a run fails without each rule of the design, and that the same plan
// succeeds with the rule.
func TestBugsAreCaught(t *testing.T) {
	t.Parallel()
	for _, bug := range sim.Bugs() {
		t.Run(bug.Name, func(t *testing.T) {
			t.Parallel()
			r := missed(t, bug)
			t.Logf("%s, after %d runs in vain: %v", r.Plan, r.Plan.Seed-bug.Seed, r.Violation)
			keeps(t, r.Plan)
		})
	}
}

// TestShrink checks that Shrink finds fewer steps that break the same promise.
func TestShrink(t *testing.T) {
	t.Parallel()
	bugs := sim.Bugs()
	bug := bugs[slices.IndexFunc(bugs, func(b sim.Bug) bool { return b.Name == "break-before-make" })]
	r := missed(t, bug)
	small := sim.Shrink(r, bug, 200)
	if got, was := len(small.Plan.Steps), len(r.Plan.Steps); got >= was || small.Violation.Rule != r.Violation.Rule {
		t.Errorf("%s: %d of %d steps are left, and instead of %v they cause %v", r.Plan, got, was, r.Violation, small.Violation)
	}
}

// TestScripts checks that each script is in the file of its name, and that a run of it keeps the promises.
func TestScripts(t *testing.T) {
	t.Parallel()
	for _, s := range sim.Scripts() {
		t.Run(s.Name, func(t *testing.T) {
			t.Parallel()
			if _, err := os.Stat("script_" + strings.ReplaceAll(s.Name, "-", "_") + ".go"); err != nil {
				t.Error(err)
			}
			keeps(t, s.Plan(5000)) // far from the seeds that the bugs have run
		})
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

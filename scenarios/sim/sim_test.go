package sim_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/sim"
)

// TestPromises checks the promises in a few runs. "make sim" does more of them.
func TestPromises(t *testing.T) {
	const runs = 40
	acked, starts := 0, 0
	for seed := range uint64(runs) {
		r := sim.Run(sim.NewPlan(seed), sim.Bug{}, nil)
		if r.Violation != nil {
			t.Errorf("seed %d: %v (go run ./scenarios/sim/run --runs 1 --seed %d --trace)", seed, r.Violation, seed)
		}
		acked, starts = acked+r.Acked, starts+r.Starts
	}
	if acked < runs || starts < 2*runs {
		t.Errorf("%d runs acknowledged only %d writes and started only %d containers", runs, acked, starts)
	}
}

func TestSameSeedSameRun(t *testing.T) {
	for seed := range uint64(8) {
		var lines [2][]string
		for i := range lines {
			sim.Run(sim.NewPlan(seed), sim.Bug{}, func(line string) { lines[i] = append(lines[i], line) })
		}
		for i, line := range lines[0] {
			if i >= len(lines[1]) || lines[1][i] != line {
				t.Fatalf("seed %d: line %d, %q, is different in the second run", seed, i, line)
			}
		}
		if len(lines[0]) != len(lines[1]) || len(lines[0]) < 10 {
			t.Errorf("seed %d: %d lines in the first run, %d in the second", seed, len(lines[0]), len(lines[1]))
		}
	}
}

// shown holds seeds for the rules that few runs need. The search for a run that fails without such
// a rule begins at its seed. If plans are drawn in another way, the search only takes longer.
var shown = map[string]uint64{
	"all-coordinate": 2139, "drowsy-when-late": 1346, "hasty-heirs": 3066, "award-gone": 3610, "complete-moved": 1444, "copies-stay": 28903, "copy-anyway": 187536, "dead-serve": 22, "dead-wanted": 204840, "end-at-once": 24434, "freeze-hearsay": 3072, "no-ledger": 23,
	"carried-away": 1148275, "lease-after-start": 78403, "no-leases": 53445,
	"many-copies": 2963, "no-pause": 43, "no-start-timeout": 8, "silence-moves": 4338, "take-over-anyway": 212, "unwanted-stay": 11, "volumes-emptied": 2805, "wait-for-mute": 2067,
}

// missed returns the first run that breaks a promise because of a bug. If the bug names a script,
// only the seeds that follow the script are run. The rarest script has one seed in several hundred.
func missed(t *testing.T, bug sim.Bug) sim.Result {
	t.Helper()
	seeds := uint64(2000)
	if bug.In != "" {
		seeds *= 100
	}
	for seed := shown[bug.Name]; seed < shown[bug.Name]+seeds; seed++ {
		p := sim.NewPlan(seed)
		if bug.In != "" && p.Name != bug.In {
			continue
		}
		if r := sim.Run(p, bug, nil); r.Violation != nil {
			return r
		}
	}
	t.Fatalf("no promise was broken in the runs of %d seeds without the rule that %s", seeds, bug.Rule)
	return sim.Result{}
}

// TestBugsAreCaught checks that a run fails without each rule of the design, and that the same plan
// succeeds with the rule.
func TestBugsAreCaught(t *testing.T) {
	for _, bug := range sim.Bugs() {
		t.Run(bug.Name, func(t *testing.T) {
			t.Parallel()
			r := missed(t, bug)
			t.Logf("seed %d: %v", r.Plan.Seed, r.Violation)
			if with := sim.Run(r.Plan, sim.Bug{}, nil); with.Violation != nil {
				t.Errorf("seed %d: %v without the rule, but also %v with it", r.Plan.Seed, r.Violation, with.Violation)
			}
		})
	}
}

// TestShrink checks that Shrink finds fewer steps that break the same promise.
func TestShrink(t *testing.T) {
	bugs := sim.Bugs()
	bug := bugs[slices.IndexFunc(bugs, func(b sim.Bug) bool { return b.Name == "no-ledger" })]
	r := missed(t, bug)
	small := sim.Shrink(r, bug, 200)
	if got, was := len(small.Plan.Steps), len(r.Plan.Steps); got >= was || small.Violation.Rule != r.Violation.Rule {
		t.Errorf("seed %d: %d of %d steps are left, and instead of %v they cause %v", r.Plan.Seed, got, was, r.Violation, small.Violation)
	}
}

// TestScripts checks that some seed follows each script, and that its run keeps the promises.
func TestScripts(t *testing.T) {
	for _, name := range sim.Scripts() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			left := 1
			for seed := uint64(5000); left > 0; seed++ {
				if seed == 15000 {
					t.Fatal("no seed of 10,000 follows this script")
				}
				if p := sim.NewPlan(seed); p.Name == name {
					left--
					if r := sim.Run(p, sim.Bug{}, nil); r.Violation != nil {
						t.Errorf("seed %d: %v", seed, r.Violation)
					}
				}
			}
		})
	}
}

package sim_test

import (
	"testing"

	"github.com/exitae337/orchestergo/scenarios/sim"
)

// In these runs, a node's timer expires shortly after everything else has settled.
func TestQuietPeriodBeginsAfterTimers(t *testing.T) {
	t.Parallel()
	for name, seeds := range map[string][]uint64{"random-faults": {200980}, "random-lasting-faults": {203357, 203503}} {
		script, ok := sim.Lookup(name)
		if !ok {
			t.Fatalf("there is no script %s", name)
		}
		for _, seed := range seeds {
			keeps(t, script.Plan(seed))
		}
	}
}

package sim_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/sim"
)

// A shrunk plan has to fail because of the bug, and not because a check has lost its setup.
func TestShrinkKeepsWhatChecksDependOn(t *testing.T) {
	t.Parallel()
	bugs := sim.Bugs()
	for _, name := range []string{"keep-no-room", "reserve-no-node"} {
		bug := bugs[slices.IndexFunc(bugs, func(b sim.Bug) bool { return b.Name == name })]
		small := sim.Shrink(missed(t, bug), bug, 200)

		if got := sim.Run(small.Plan, bug, nil).Violation; got == nil {
			t.Errorf("with %s, the steps %v: got no violation, want %v", name, small.Plan.Steps, small.Violation)
		}
		if got := sim.Run(small.Plan, sim.Bug{}, nil).Violation; got != nil {
			t.Errorf("without %s, the steps %v: got %v, want no violation", name, small.Plan.Steps, got)
		}
	}
}

package docker_test

import (
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// parallelQuiet is [rig.Parallel] for a test that mostly waits, but needs a machine that is not too busy.
// Such tests start first and together, so few others run beside them.
func parallelQuiet(t *testing.T) {
	t.Helper()
	rig.Turns.Await(t, rig.RankQuiet)
}

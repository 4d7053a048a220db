package nodes_test

import (
	"context"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestManyJoinAtOnce has fourteen machines join a node at once, which keeps every core busy.
// They form a cluster and run sixty tasks. Package peer does this with thirty nodes in virtual
// time, and BenchmarkForm30 with thirty real ones.
func TestManyJoinAtOnce(t *testing.T) {
	rig.Parallel(t)
	ctx, lab := rig.NewLab(t, lab.Config{Profile: "lan", Env: []string{"ORCH_JOIN_TIMEOUT=40s"}})
	t.Logf("formed within %s", form(ctx, t, lab, 15))
	rig.Place(ctx, t, lab, lab.Nodes()[7], rig.Sleeper("many", 60), rig.Patience)
}

// form starts nodes at once, and returns how long it took until each was connected to all others.
func form(ctx context.Context, t testing.TB, lab *lab.Lab, nodes int) time.Duration {
	t.Helper()
	began := time.Now()
	must(t, lab.Start(ctx, nodes))
	return time.Since(began)
}

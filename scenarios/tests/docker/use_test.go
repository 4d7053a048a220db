package docker_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// One node has a container that uses most of its memory, and the other has two that use none. No job states what it needs.
func TestDockerBidsCountUse(t *testing.T) {
	rig.Parallel(t)
	ctx, l := rig.StartDocker(t, 2, lab.Config{Resources: api.Resources{CPUs: 4000, Memory: 256 << 20}})
	full, free := l.Nodes()[0], l.Nodes()[1]
	run := func(j api.Job, constraints ...string) {
		j.Resources = api.Resources{CPUs: 10, Memory: 16 << 20}
		j.Constraints = constraints
		rig.Place(ctx, t, l, full, j, rig.EngineTime)
	}
	run(rig.Boxes(t, "hog", 1, "hold", "200", "sleep"), "node.hostname=="+full.Name)
	run(rig.Boxes(t, "idle", 2), "node.hostname=="+free.Name)
	orch := rig.Typist(ctx, t, l, full)
	rig.Eventually(ctx, t, "the bids know of the hog", rig.EngineTime, func(context.Context) error {
		out := orch(0, "run", "--dry-run", "--name", "new", "--pull", "never", rig.TinyTag(t), "sleep").Stdout
		if !strings.Contains(out, " "+free.Name) {
			return fmt.Errorf("a dry run says %s", out)
		}
		return nil
	})
	run(rig.Boxes(t, "new", 1))
	if got := rig.NodeOf(ctx, t, l, "new.0"); got != free {
		t.Errorf("got new.0 on %s, want it on %s", got.Name, free.Name)
	}
	rig.Says(t, "the bids", orch(0, "explain", "new.0").Stdout, "MiB of 256MiB in use")
}

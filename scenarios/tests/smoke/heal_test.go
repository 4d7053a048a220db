package smoke_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestHostsDie kills a host as soon as it has acknowledged a job, and later three of the
// other four at once. The last host runs the whole job. It finds the others dead by their
// refused connections: Serf alone would take seconds, and no node is left to confirm it.
func TestHostsDie(t *testing.T) {
	rig.Parallel(t)
	ctx, lab := rig.StartLab(t, 5, lab.Config{Profile: "lan"})
	nodes := lab.Nodes()
	rig.Submit(ctx, t, nodes[0], rig.Sleeper("web", 6))
	must(t, lab.KillHost(ctx, nodes[0]))
	rig.Settle(ctx, t, lab, "web", 6, rig.Patience)

	last := nodes[4]
	var kills errgroup.Group
	for _, n := range nodes[1:4] {
		kills.Go(func() error { return lab.KillHost(ctx, n) })
	}
	must(t, kills.Wait())
	rig.Eventually(ctx, t, "the last node says that the others refuse connections", rig.Patience, func(ctx context.Context) error {
		seen, err := last.Service().Nodes(ctx)
		if err != nil {
			return err
		}
		refused := 0
		for _, n := range seen {
			if n.Status == api.NodeFailed && strings.Contains(n.Reason, "refused") {
				refused++
			}
		}
		if refused < 3 {
			return fmt.Errorf("it says so of %d: %+v", refused, seen)
		}
		return nil
	})
	rig.Settle(ctx, t, lab, "web", 6, rig.Patience)
	rig.BringBack(ctx, t, lab, nodes[:4]...)
	rig.Settle(ctx, t, lab, "web", 6, rig.Patience)
}

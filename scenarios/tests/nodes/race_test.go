package nodes_test

import (
	"context"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestNoDataRaces has agents that are built with the race detector place, scale and remove a job,
// and replace the tasks of a host that dies and comes back. Such agents are slow, so they get the
// timing of a network.
func TestNoDataRaces(t *testing.T) {
	rig.ParallelLong(t)
	binary, env := rig.DetectRaces(t)
	_, lab := rig.NewLab(t, lab.Config{Profile: "lan", Env: []string{env}, BinaryOf: func(string) string { return binary }})
	ctx := rig.Deadline(t, 3*rig.Patience)
	must(t, lab.Start(ctx, 3))
	rig.Place(ctx, t, lab, lab.Nodes()[0], rig.Sleeper("web", 4), rig.Patience)
	out, err := lab.Orch(ctx, "scale", "web=6", "--api", lab.Nodes()[1].APIAddr())
	if err != nil || out.Code != 0 {
		t.Fatalf("orch scale = %+v, %v, want exit code 0", out, err)
	}
	rig.Settle(ctx, t, lab, "web", 6, rig.Patience)

	victim := rig.Fullest(ctx, t, lab, "web")
	must(t, lab.KillHost(ctx, victim))
	rig.Settle(ctx, t, lab, "web", 6, rig.Patience)
	rig.BringBack(ctx, t, lab, victim)
	rig.Settle(ctx, t, lab, "web", 6, rig.Patience)

	rig.Remove(ctx, t, victim, "web")
	rig.Eventually(ctx, t, "web is gone", rig.Patience, func(ctx context.Context) error { return lab.CheckGone(ctx, "web") })
}

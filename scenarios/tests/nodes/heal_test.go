package nodes_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestPausedNode stops an agent with SIGSTOP. After a second nothing has moved. After longer
// its tasks run elsewhere, and once it goes on, it stops its own copies.
func TestPausedNode(t *testing.T) {
	rig.Parallel(t)
	ctx, l := rig.StartLab(t, 3, lab.Config{Profile: "lan"}) // which takes about 6 s to find a node dead
	rig.Place(ctx, t, l, l.Nodes()[0], rig.Sleeper("web", 6), rig.Patience)
	victim, before := rig.Fullest(ctx, t, l, "web"), copiesOf(t, l, "web")
	for range 2 {
		must(t, l.Pause(victim))
		must(t, lab.Throughout(ctx, time.Second, func() error { return unmoved(t, l, "web", before) }))
		must(t, l.Resume(victim))
		must(t, lab.Throughout(ctx, time.Second, func() error { return unmoved(t, l, "web", before) }))
	}
	must(t, l.Pause(victim))
	serves(ctx, t, l, "web", 6, rig.Others(l, victim))
	must(t, l.Resume(victim))
	rig.Settle(ctx, t, l, "web", 6, rig.Patience)
}

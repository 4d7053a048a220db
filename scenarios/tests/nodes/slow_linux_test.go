package nodes_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// A slow link delays each round trip by what was asked for, and works afterwards.
func TestSlow(t *testing.T) {
	rig.Parallel(t)
	rig.NeedNetwork(t)
	ctx, l := rig.StartLab(t, 2, lab.Config{Network: true})
	near, far := l.Nodes()[0], l.Nodes()[1]
	const by = 300 * time.Millisecond
	must(t, l.Slow(ctx, far, by))
	took, err := lab.Connect(ctx, near, far)
	must(t, err)
	if took < by {
		t.Errorf("a connection was made in %s, want at least %s", took, by)
	}
	must(t, l.Slow(ctx, far, 0))
	if _, err := lab.Connect(ctx, near, far); err != nil {
		t.Errorf("the link does not work any more: %v", err)
	}
}

package scenarios_test

import (
	"os"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios"
)

// A slow link delays each round trip by what was asked for, and works afterwards.
func TestSlow(t *testing.T) {
	parallel(t)
	if testing.Short() || os.Geteuid() != 0 {
		t.Skip("starts real nodes in networks of their own, which needs root")
	}
	ctx, lab := startLab(t, 2, scenarios.LabConfig{Network: true})
	near, far := lab.Nodes()[0], lab.Nodes()[1]
	const by = 300 * time.Millisecond
	must(t, lab.Slow(ctx, far, by))
	took, err := scenarios.Connect(ctx, near, far)
	must(t, err)
	if took < by {
		t.Errorf("a connection was made in %s, want at least %s", took, by)
	}
	must(t, lab.Slow(ctx, far, 0))
	if _, err := scenarios.Connect(ctx, near, far); err != nil {
		t.Errorf("the link does not work any more: %v", err)
	}
}

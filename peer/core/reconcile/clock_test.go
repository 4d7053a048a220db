package reconcile_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/runtime"
)

func TestWrongClockDeletesNoLogs(t *testing.T) {
	w := newLocalWorld()
	w.record(2, me, api.Failed)
	w.held("c1", 1, runtime.Exited)
	w.held("c2", 2, runtime.Exited)
	w.Now = w.Now.Add(nodetest.Year)
	for doubt, want := range map[bool]int{true: 0, false: 2} {
		w.ClockInDoubt = doubt
		if got := reconcile.Reconcile(&w.State); len(got) != want {
			t.Errorf("with ClockInDoubt = %v the node does %v, want %d removals", doubt, got, want)
		}
	}
}

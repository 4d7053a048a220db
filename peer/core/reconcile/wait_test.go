package reconcile_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/runtime"
)

func TestStartAfterQuorum(t *testing.T) {
	for _, tt := range []struct {
		name         string
		interrupted  bool
		wantRestarts int
		wantWhy      string
	}{
		{"stopped for lack of a quorum", false, 1, "too few nodes were reachable"},
		{"after a power cut", true, 2, "interrupted by a restart of the host or Docker (exited with code 255)"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newLocalWorld()
			a := w.running(2, "c2")
			a.State = api.Starting
			a.Restarts = 1
			a.SetReason(reason.New(reason.NoQuorum, "me"))
			c := w.held("c2", 2, runtime.Exited)
			c.ExitCode = 255
			c.Interrupted = tt.interrupted

			got := reconcile.Reconcile(&w.State)

			want := action.Start{Key: a.Key, Epoch: 2, Restarts: tt.wantRestarts, Why: tt.wantWhy}
			if len(got) != 1 || got[0] != action.Action(want) {
				t.Errorf("got %#v, want only %#v", got, want)
			}
		})
	}
}

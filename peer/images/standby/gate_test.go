package standby

import (
	"context"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/rpc"
)

func TestFullDiskEndsAFetchAndPausesOthers(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		var gate fetchGate
		ctx, cancel := context.WithCancelCause(t.Context())
		defer cancel(nil)
		enter := func(when string, want rpc.StandbyOutcome) {
			t.Helper()
			if got := gate.enter(cancel); got != want {
				t.Fatalf("%s: got %q, want %q", when, got, want)
			}
		}

		enter("at first", "")
		enter("during a fetch", rpc.StandbyBusy)
		context.AfterFunc(ctx, gate.leave)
		if !gate.pause(t.Context()) {
			t.Error("got no ended fetch, want one")
		}

		time.Sleep(pauseAfterFull - time.Second)
		enter("during the pause", rpc.StandbyDeclined)
		time.Sleep(time.Second)
		enter("after the pause", "")
	})
}

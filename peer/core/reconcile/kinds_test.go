package reconcile_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// wantKind fails the test unless the report has the kind that belongs to its message. Other nodes decide by the kind alone.
func wantKind(t *testing.T, r action.Report) {
	t.Helper()
	var want reason.Kind
	for prefix, kind := range map[string]reason.Kind{
		"paused":                      reason.KindPaused,
		"not wanted":                  reason.KindNotWanted,
		"no longer needed":            reason.KindNotWanted,
		"waiting for its data disk: ": reason.KindAwaitsDisk,
		"waiting for a quorum":        reason.KindAwaitsQuorum,
		"waiting for the network of ": reason.KindAwaitsNetwork,
		"not restarted: ":             reason.KindNotRestarted,
		"restarted in place: ":        reason.KindRestarted,
	} {
		if strings.HasPrefix(r.Reason, prefix) {
			want = kind
		}
	}
	if r.Kind != want {
		t.Errorf("the report %q has the kind %q, want %q", r.Reason, r.Kind, want)
	}
}

func TestATaskWaitsForItsQuorum(t *testing.T) {
	leaseless := func(w *localWorld) {
		w.Name, w.MayWrite = "n1", func(record.SlotKey, bool) bool { return false }
		w.record(2, me, api.Accepted)
	}
	runLocal(t, []localTest{
		{"the record does not say so", leaseless, []string{"report web.0@2 accepted: waiting for a quorum of nodes: " +
			"they must confirm that n1 is the only writer of the task's volumes"}},
		{"it says so in other words", func(w *localWorld) {
			leaseless(w)
			w.Slots[w.job.Slot(0)].SetReason(reason.Stored("has no lease", reason.KindAwaitsQuorum))
		}, nil},
	})
}

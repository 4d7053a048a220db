package reconcile_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// wantKind fails the test unless the report has the kind that a node derives from its sentence alone.
func wantKind(t *testing.T, r action.Report) {
	t.Helper()
	bare := &record.Assignment{State: r.State, Reason: r.Reason, Key: r.Key, Stamp: gossip.Stamp{Major: 1, Mid: "n", Writer: "n.boot"}}
	stored, err := bare.Record(time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	read, err := record.DecodeAssignment(stored)
	if err != nil {
		t.Fatal(err)
	}
	if r.Kind != read.ReasonKind {
		t.Errorf("the report %q has the kind %q, want %q", r.Reason, r.Kind, read.ReasonKind)
	}
}

func TestATaskWaitsForItsQuorum(t *testing.T) {
	leaseless := func(w *localWorld) {
		w.Name, w.MayWrite = "n1", func(record.SlotKey, bool) bool { return false }
		w.record(2, me, api.Accepted)
	}
	runLocal(t, []localTest{
		{"the record does not say so", leaseless, []string{"report web.0@2 accepted: waits until it reaches enough other machines: " +
			"they must confirm that n1 is the only writer of the task's volumes"}},
		{"it says so in other words", func(w *localWorld) {
			leaseless(w)
			w.Slots[w.job.Slot(0)].SetReason(reason.Stored("has no lease", reason.KindAwaitsQuorum))
		}, nil},
	})
}

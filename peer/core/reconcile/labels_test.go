package reconcile_test

import (
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// If the record of a slot is lost, the node writes it again from the label of the container. The
// label loses against every record that the owner wrote in the same epoch, since that knows more,
// and wins over all records of earlier epochs.
func TestLabelStamp(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		epoch := rapid.Uint64Range(2, bidding.MaxEpoch-1).Draw(t, "epoch")
		boot := rapid.StringMatching(`[a-z2-7]{8}`)
		l := &reconcile.State{Self: me}
		h := &action.Container{Labels: runtime.Labels{Epoch: epoch, Boot: boot.Draw(t, "boot")}}
		label := (*reconcile.State).LabelStamp(l, h)
		written := gossip.Stamp{Major: epoch, Mid: string(me), Minor: rapid.Uint64Range(1, math.MaxUint64).Draw(t, "n"),
			Writer: string(me) + "." + boot.Draw(t, "later boot")}
		if label.Compare(written) >= 0 {
			t.Fatalf("label %+v wins over record %+v of the same epoch", label, written)
		}
		earlier := gossip.Stamp{Major: epoch - 1,
			Mid: rapid.StringMatching(`[a-z]{1,3}`).Draw(t, "owner"), Minor: math.MaxUint64, Writer: "z"}
		if label.Compare(earlier) <= 0 {
			t.Fatalf("label %+v loses against record %+v of an earlier epoch", label, earlier)
		}
	})
}

// If a node cannot read the record of a job, it leaves the containers of that job alone. It ends
// only containers of jobs that nobody knows, and of earlier lives.
func TestContainersOfAnUnreadableJob(t *testing.T) {
	held := action.Container{Driver: "process", ID: "c", State: runtime.Running,
		Labels: runtime.Labels{Job: "web", Incarnation: 7, Slot: 0, Epoch: 2, Node: "me"}}
	ended := held
	ended.ID, ended.State = "d", runtime.Exited
	unread := false
	l := &reconcile.State{Self: "me", Now: nodetest.Now,
		Slots: map[record.SlotKey]*record.Assignment{}, Containers: []action.Container{held, ended},
		Unreadable: func(string) (int64, bool) { return 7, unread }, Trusted: func(api.NodeID) bool { return true },
		AllJobsKnown: true, Changed: func(record.SlotKey) time.Time { return nodetest.Now }}
	if got := nodetest.Strings(reconcile.Reconcile(l)); len(got) != 2 {
		t.Errorf("job that nobody knows: got %q, want one container stopped and the other removed", got)
	}
	unread = true
	if got := nodetest.Strings(reconcile.Reconcile(l)); len(got) != 0 {
		t.Errorf("job that cannot be read: got %q, want nothing", got)
	}
	l.Unreadable = func(string) (int64, bool) { return 8, true }
	if got := nodetest.Strings(reconcile.Reconcile(l)); len(got) != 2 {
		t.Errorf("earlier life of a job that cannot be read: got %q, want one container stopped and the other removed", got)
	}
}

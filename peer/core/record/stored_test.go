package record_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// decodeSlot decodes the record of a starting attempt that has the given JSON fields.
func decodeSlot(t *testing.T, fields map[string]string) *record.Assignment {
	t.Helper()
	fields["state"] = "starting"
	value, err := json.Marshal(fields)
	if err != nil {
		t.Fatal(err)
	}
	a, err := record.DecodeAssignment(gossip.Record{Key: "a/db/1/0",
		Value: value, Stamp: gossip.Stamp{Major: 1, Mid: "n", Writer: "n.boot"}})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// decisions returns all that a node concludes from the sentences of a.
func decisions(a *record.Assignment) string {
	return fmt.Sprintln(a.ReasonKind+a.AuctionKind+a.MigrationKind, a.AwaitsDisk(), a.AwaitsQuorum(), a.AwaitsNetwork(), a.Paused(),
		a.CurrentReason() != nil)
}

// The sentences are those of release 0.3.0 (585abb0), letter for letter, and the kinds are what records store. Only the two failed
// migrations with advice are younger than that release.
func TestKindsOfOldSentences(t *testing.T) {
	damaged := reason.New(reason.CopyDamaged, "n2", "data", "db.0")
	for _, tt := range []struct {
		field, sentence string
		want            reason.Kind
		today           *reason.Reason
	}{
		{"reason", "waits for the disk of its data: nothing is mounted at /mnt. If the data are in that directory now, " +
			"orch move db.0 n1 starts it with them", "awaits_disk", reason.New(reason.DiskMissing, "/mnt", "db.0", "n1")},
		{"reason", "waits until it reaches enough other machines: its data have copies, and while n1 is cut off, another one may take over",
			"awaits_quorum", reason.New(reason.NoQuorum, "n1")},
		{"reason", "waits for the network of vpn.0", "awaits_network", reason.New(reason.AwaitsNetworkOwner, "vpn.0")},
		{"reason", "paused", "paused", reason.New(reason.Paused)},
		{"reason", "not restarted: no such image", "not_restarted", reason.New(reason.NotRestarted, "no such image")},
		{"reason", "restarted in place: asked to", "restarted", reason.New(reason.Restarted, "asked to")},
		{"reason", "n1 failed", "", nil},
		{"reason", "exited with code 1", "", nil},
		{"because", "first placement", "first_placement", reason.New(reason.FirstPlacement)},
		{"because", "n1 failed", "owner_failed:n1", reason.New(reason.OwnerFailed, "n1")},
		{"because", "n1 failed (connection closed at 06:00:00.000Z)", "owner_failed:n1",
			reason.New(reason.OwnerFailedAs, "n1", "connection closed", "06:00:00.000Z")},
		{"because", "attempt @2 failed: exited with code 1", "", reason.New(reason.AttemptFailed, 2, "exited with code 1")},
		{"because", "its last award was declined: it failed", "", reason.New(reason.AwardDeclined, "it failed")},
		{"because", "n1 left", "", reason.New(reason.OwnerLeft, "n1")},
		{"not_carried", "no copy is whole of data; n2 has a damaged copy of its volume data; orch move db.0 n2 starts it with what is left",
			"no_whole_copy", reason.New(reason.NoIntactCopy, "data", damaged)},
		{"not_carried", "n1: has lost its volume data: its container engine does not have it any more; " +
			"orch move db.0 n1 starts the task there with an empty one", "advises_move",
			reason.New(reason.OfTask, "n1", reason.New(reason.VolumeLost, "data", "db.0", "n1"))},
		{"not_carried", "n2 has a volume data of its own", "", reason.New(reason.TargetHasVolume, "n2", "data")},
	} {
		old := decodeSlot(t, map[string]string{tt.field: tt.sentence})
		if got := old.ReasonKind + old.AuctionKind + old.MigrationKind; got != tt.want {
			t.Errorf("%s %q has the kind %q, want %q", tt.field, tt.sentence, got, tt.want)
		}
		reworded := decodeSlot(t, map[string]string{tt.field: "other words", tt.field + "_code": string(tt.want)})
		if got, want := decisions(reworded), decisions(old); got != want {
			t.Errorf("in other words, %q decides %s, want %s", tt.sentence, got, want)
		}
		if tt.today == nil {
			continue
		}
		if got := reason.FromError(fmt.Errorf("wrapped: %w", tt.today.Err())).Kind(); got != tt.want {
			t.Errorf("%q is written with the kind %q, want %q", tt.today, got, tt.want)
		}
	}
}

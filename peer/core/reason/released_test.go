package reason_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/wording"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// Released nodes and clients decide by the beginnings of these sentences, and so does this release where a kind is missing.
func TestBeginningsThatReleasesRead(t *testing.T) {
	for code, want := range map[reason.Code]string{
		reason.NotRestarted:       "not restarted: ",
		reason.ReplacedSoon:       "not replaced yet: ",
		reason.Migrating:          "copies its data ",
		reason.AwaitsNetworkOwner: "waits for the network of ",
		reason.DiskMissing:        "waits for the disk of its data: ",
		reason.NoQuorum:           "waits until it reaches enough other machines: ",
		reason.Restarted:          "restarted in place: ",
		reason.NoIntactReplica:    "no copy is whole of ",
		reason.PresumedRunning:    "still runs as far as is known: ",
		reason.SetAside:           "set aside:",
		reason.OwnerSilent:        "node ",
		reason.OwnerFailed:        "%s failed",
		reason.OwnerFailedAs:      "%s failed (",
	} {
		if !strings.HasPrefix(string(code), want) {
			t.Errorf("%q does not begin with %q", code, want)
		}
	}
	for code, want := range map[reason.Code]string{
		reason.Paused: "paused", reason.FirstPlacement: "first placement", reason.MoveCommand: "orch move ",
		reason.InDirectory: "its files are in the directory %s", reason.MountedBy: "%s, mounted by %s",
		reason.FilterFault: "networks cannot be isolated",
	} {
		if string(code) != want {
			t.Errorf("%q is not %q", code, want)
		}
	}
}

// Released nodes and clients search these sentences for a phrase.
func TestPhrasesThatReleasesRead(t *testing.T) {
	for code, want := range map[reason.Code]string{
		reason.LateWrites:        "may have writes that the new home lacks",
		reason.PastTimeLimit:     "its time limit",
		reason.RefusedConnection: " refused a connection at ",
		reason.UnknownOperation:  "does not know the question",
	} {
		if !strings.Contains(string(code), want) {
			t.Errorf("%q does not contain %q", code, want)
		}
	}

	if got, want := reason.Join("a", "b"), "a; b"; got != want { // clients split the reason of a service there
		t.Errorf("got %q, want %q", got, want)
	}
}

// Users see the fixed phrases in current wording.
func TestFixedPhrasesAreReworded(t *testing.T) {
	for _, code := range []reason.Code{
		reason.AwaitsNetworkOwner, reason.DiskMissing, reason.LateWrites, reason.NoIntactReplica, reason.NoQuorum,
		reason.PresumedRunning, reason.UnknownOperation,
	} {
		if got := wording.Current(string(code)); got == string(code) {
			t.Errorf("got %q, want it reworded", got)
		}
	}
}

// A release would take these sentences for others if they had such a beginning.
func TestBeginningsThatReleasesWouldMisread(t *testing.T) {
	for code, taken := range map[reason.Code]string{
		reason.EngineSilent: "node ", reason.EngineSilentWithData: "node ", reason.BeingSetAside: "set aside:",
	} {
		if strings.HasPrefix(string(code), taken) {
			t.Errorf("%q begins with %q", code, taken)
		}
	}
}

// Released nodes derive the kind of a failed migration from the command in its advice.
func TestAdviceThatReleasesRead(t *testing.T) {
	for _, code := range []reason.Code{
		reason.VolumeLost,
		reason.PrimaryBehind,
		reason.MountsStay,
		reason.UseReplica,
		reason.UseReplicaOfTime,
		reason.ReplicaDamaged,
		reason.HintStartEmpty,
		reason.HintUseOldData,
		reason.HintSkipOldData,
		reason.OnlyOldData,
	} {
		if !strings.Contains(string(code), "orch move ") {
			t.Errorf("%q does not name orch move", code)
		}
	}
}

package reason_test

import (
	"strings"
	"testing"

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
		reason.NoneWhole:          "no copy is whole of ",
		reason.AsFarAsKnown:       "still runs as far as is known: ",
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
	} {
		if string(code) != want {
			t.Errorf("%q is not %q", code, want)
		}
	}
}

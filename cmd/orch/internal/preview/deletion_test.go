package preview

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

func TestOneRestoreCommandReusesTheName(t *testing.T) {
	older, newer := time.Unix(100, 0), time.Unix(200, 0)
	entries := []api.VolumeCopy{
		{Name: "db", Engine: "a", NodeName: "a"},
		{Name: "db", Engine: "b", NodeName: "b", Copy: true, Shows: &older},
		{Name: "db", Engine: "c", NodeName: "c", Copy: true, Shows: &newer},
		{Name: "db", Engine: "d", NodeName: "d"},
	}

	for primary, want := range map[api.DeletionOutcome]string{
		api.DeletionRestorable: "restore db@a --as db\n",
		api.DeletionFinal:      "restore db@c --as db\n",
	} {
		deletion := Deletion{volume: "db", plans: []api.VolumeDeletion{
			{Name: "db@a", Engine: "a", Outcome: primary},
			{Name: "db@b", Engine: "b", Outcome: api.DeletionRestorable},
			{Name: "db@c", Engine: "c", Outcome: api.DeletionRestorable},
			{Name: "db@d", Engine: "d", Outcome: api.DeletionRestorable, Leftover: true},
		}}
		var printed strings.Builder
		deletion.Report(output.ReportTo(&printed), entries)

		got := printed.String()
		if !strings.Contains(got, want) || strings.Count(got, "--as db\n") != 1 {
			t.Errorf("the primary is %s: got\n%s\nwant only %q to reuse the name", primary, got, want)
		}
		if want := "the outdated volume db on d"; !strings.Contains(got, want) {
			t.Errorf("got\n%s\nwant %q", got, want)
		}
	}
}

func TestLargeDeletedDataIsNamedWithItsPurgeCommand(t *testing.T) {
	for size, want := range map[api.Bytes]bool{largeData - 1: false, 7 << 30: true} {
		plan := api.VolumeDeletion{Name: "db@a", Engine: "a", Outcome: api.DeletionRestorable, Size: size}
		deletion := Deletion{volume: "db", plans: []api.VolumeDeletion{plan}}
		var printed strings.Builder
		deletion.Report(output.ReportTo(&printed), []api.VolumeCopy{{Name: "db", Engine: "a", NodeName: "a"}})

		if got := strings.Contains(printed.String(), "orch volume rm --purge db@a"); got != want {
			t.Errorf("%s: got\n%swant a purge command: %t", size, &printed, want)
		}
	}
}

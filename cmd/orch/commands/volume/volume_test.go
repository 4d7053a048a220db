package volume_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestDryRunFindsVolumesOfASharedEngine(t *testing.T) {
	f := &clitest.Fake{
		NodeList:   []api.Node{{ID: "n2", Name: "n2", Engine: "shared"}, {ID: "n3", Name: "n3", Engine: "other"}},
		VolumeList: []api.VolumeCopy{{Name: "data", Node: "n1", NodeName: "n1", Engine: "shared"}},
	}

	clitest.Orch(f, "volume", "rm", "data", "--node", "n2", "--dry-run").Want(t, exit.Done, "volume data on n1 would be deleted")
	clitest.Orch(f, "volume", "rm", "data", "--node", "n3", "--dry-run").Want(t, exit.NotFound)
}

// A terminal cuts long cells, but the end of a reason says what to do.
func TestVolumeListShowsWholeReasons(t *testing.T) {
	const (
		damaged = "2 files differ from their checksums, and are fetched again: orch volume verify pgdata does it now"
		aside   = "set aside when n2 took over, with what was written after 2026-01-02T18:00:00Z: orch volume rm removes it"
	)
	f := &clitest.Fake{VolumeList: []api.VolumeCopy{
		{Name: "pgdata", NodeName: "n1", Copy: true, Shows: new(clitest.Base.Add(-38 * time.Second)), Reason: damaged},
		{Name: "pgdata", NodeName: "n3", Copy: true, Reason: "not whole yet"},
		{Name: "pgdata.n1-20260102-1800", NodeName: "n1", Used: true, Reason: aside},
	}}
	got := clitest.Call(f, clitest.Setup{Args: []string{"volume", "ls"}, Terminal: true})
	for _, want := range []string{"copy, 38s old: " + damaged, "copy: not whole yet", aside} {
		if !strings.Contains(got.Out, want+"\n") {
			t.Errorf("got\n%swant a line that ends with %q", got.Out, want)
		}
	}
}

func TestRemoveWithVolumesSaysWhatStays(t *testing.T) {
	f := clitest.WithJobs(clitest.Steps(nil), "db")
	f.JobList[0].Volumes = []api.Volume{api.NamedVolume("srv_data", "/srv/data")}
	f.VolumeList = []api.VolumeCopy{
		{Name: "srv_data", NodeName: "n2", Used: true, Jobs: []string{"db"}},
		{Name: "srv_data", NodeName: "n1", Copy: true, Jobs: []string{"db"}},
		{Name: "srv_data.n1-20260102-1800", NodeName: "n1", Used: true},
	}
	clitest.Waited(t, f, "rm db --volumes").Want(t, exit.Done, "Kept directory /srv/data ",
		"To delete it with its data: orch volume rm srv_data.n1-20260102-1800")
	if len(f.VolumeList) != 1 || f.VolumeList[0].Name != "srv_data.n1-20260102-1800" {
		t.Errorf("got the volumes %+v, want only the one that was set aside", f.VolumeList)
	}
}

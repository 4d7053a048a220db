package main

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// A terminal cuts long cells, but the end of a reason says what to do.
func TestVolumeListShowsWholeReasons(t *testing.T) {
	const (
		damaged = "2 files differ from their checksums, and are fetched again: orch volume verify pgdata does it now"
		aside   = "set aside when n2 took over, with what was written after 2026-01-02T18:00:00Z: orch volume rm removes it"
	)
	f := &fake{volumes: []api.VolumeCopy{
		{Name: "pgdata", NodeName: "n1", Copy: true, Shows: new(base.Add(-38 * time.Second)), Reason: damaged},
		{Name: "pgdata", NodeName: "n3", Copy: true, Reason: "not whole yet"},
		{Name: "pgdata.n1-20260102-1800", NodeName: "n1", Used: true, Reason: aside},
	}}
	got := call(f, setup{args: []string{"volume", "ls"}, terminal: true})
	for _, want := range []string{"copy, 38s old: " + damaged, "copy: not whole yet", aside} {
		if !strings.Contains(got.out, want+"\n") {
			t.Errorf("got\n%swant a line that ends with %q", got.out, want)
		}
	}
}

func TestRemoveWithVolumesSaysWhatStays(t *testing.T) {
	f := withJobs(steps(nil), "db")
	f.jobs[0].Volumes = []api.Volume{api.NamedVolume("srv_data", "/srv/data")}
	f.volumes = []api.VolumeCopy{
		{Name: "srv_data", NodeName: "n2", Used: true, Jobs: []string{"db"}},
		{Name: "srv_data", NodeName: "n1", Copy: true, Jobs: []string{"db"}},
		{Name: "srv_data.n1-20260102-1800", NodeName: "n1", Used: true},
	}
	waited(t, f, "rm db --volumes").want(t, exit.Done, "the directory /srv/data stays",
		"orch volume rm srv_data.n1-20260102-1800 removes it")
	if len(f.volumes) != 1 || f.volumes[0].Name != "srv_data.n1-20260102-1800" {
		t.Errorf("got the volumes %+v, want only the one that was set aside", f.volumes)
	}
}

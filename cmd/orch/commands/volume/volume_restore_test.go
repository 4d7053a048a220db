package volume_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestVolumeHistory(t *testing.T) {
	at := func(minutes int) time.Time {
		return clitest.Base.Add(time.Duration(minutes)*time.Minute + 300*time.Millisecond)
	}
	f := &clitest.Fake{VolumeList: []api.VolumeCopy{{Name: "pgdata", NodeName: "n1", Used: true},
		{Name: "pgdata", NodeName: "n2", Copy: true, Past: []time.Time{at(-60), at(-2), at(-1)}},
		{Name: "pgdata", NodeName: "n3", Copy: true, Past: []time.Time{at(-2), at(-1)}}}}
	want := `MOMENT                AGE  NODES
2026-01-02T18:39:06Z  59s  n2,n3
2026-01-02T18:38:06Z  1m   n2,n3
2026-01-02T17:40:06Z  59m  n2
`
	clitest.Orch(f, "volume", "history", "pgdata").WantOut(t, want).WantErr(t, "")

	f.VolumeList[1].Past, f.VolumeList[2].Past = nil, nil
	clitest.Orch(f, "volume", "history", "pgdata").Want(t, exit.Done, "no copy that can be restored now")
	f.VolumeList = []api.VolumeCopy{{Name: "pgdata", NodeName: "n1", Used: true, Jobs: []string{"pg"}}}
	clitest.Orch(f, "volume", "history", "pgdata").Want(t, exit.Done, "pgdata has no snapshots because it has no copies", "orch update pg --copies 1")
	f.VolumeList[0].Reason = "has 0 of 1 copies of its data: there is no other node that could have it"
	clitest.Orch(f, "volume", "history", "pgdata").Want(t, exit.Done, "orch volume ls")
}

func TestVolumeRestore(t *testing.T) {
	second := time.Second - 1
	for at, want := range map[string]time.Time{
		"03:00":                clitest.Base.Truncate(24 * time.Hour).Add(3*time.Hour + second),
		"23:00":                clitest.Base.Truncate(24 * time.Hour).Add(-time.Hour + second), // of the day before
		"2026-01-01T04:05":     time.Date(2026, 1, 1, 4, 5, 0, 0, time.UTC).Add(second),
		"2026-01-01 04:05:06":  time.Date(2026, 1, 1, 4, 5, 6, 0, time.UTC).Add(second),
		"2026-01-01T04:05:06Z": time.Date(2026, 1, 1, 4, 5, 6, 0, time.UTC).Add(second),
	} {
		f := &clitest.Fake{}
		got := clitest.Orch(f, "volume", "restore", "pgdata", "--at", at, "--as", "old", "--node", "n2")
		note := want.Format(time.RFC3339) + " as volume old on node n2"
		if got.Out != "old\n" || !strings.Contains(got.Err, note) || got.Code != 0 || len(f.Created) != 1 {
			t.Fatalf("%s: got %s, asked for %+v", at, got.Text(), f.Created)
		}
		if v := f.Created[0]; v.Name != "old" || v.From != "pgdata" || v.Node != "n2" || !v.At.Equal(want) {
			t.Errorf("%s: asked for %+v at %v, want %v", at, v, v.At, want)
		}
	}
	for args, want := range map[string]string{"pgdata": "--as pgdata-old", "pgdata --as old --at 25:00": `--at "25:00"`} {
		clitest.Orch(&clitest.Fake{}, append([]string{"volume", "restore"}, strings.Fields(args)...)...).Want(t, exit.Usage, want)
	}
}

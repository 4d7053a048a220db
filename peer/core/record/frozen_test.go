package record_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// By default, the job is a Postgres server with its files in the volume pg.
func TestWhichTasksAreFrozen(t *testing.T) {
	type edits = []func(*api.Job)
	nfs := func(j *api.Job) {
		j.Volumes[0].Options = map[string]string{"type": "nfs", "o": "addr=nas", "device": ":/db"}
	}
	declared := func(j *api.Job) { j.Volumes[0].Data = api.DataOnNetwork }
	directory := func(j *api.Job) { j.Volumes[0].Type, j.Volumes[0].Source = "bind", "/mnt/pg" }
	perSlot := func(j *api.Job) { j.Volumes[0].Source = "pg-{{.Task.Slot}}" }
	client := func(j *api.Job) { j.Command = []string{"pg_dump", "postgres"} }
	freeze := func(j *api.Job) { j.OnPartition = "freeze" }
	global := func(j *api.Job) { j.Type = api.GlobalJob }
	shared, local := &record.Volume{OnNetworkStorage: true}, &record.Volume{}

	for name, tt := range map[string]struct {
		edits      edits
		records    []*record.Volume
		pin        *record.Pin
		want       bool
		wantFenced []string
	}{
		"a new volume":                   {},
		"a local volume":                 {records: []*record.Volume{local}},
		"NFS":                            {edits: edits{nfs}, want: true, wantFenced: []string{"pg"}},
		"declared network storage":       {edits: edits{declared}, want: true, wantFenced: []string{"pg"}},
		"a network volume for each slot": {edits: edits{declared, perSlot}, want: true, wantFenced: []string{"pg-0"}},
		"an existing network volume":     {records: []*record.Volume{shared, shared}, want: true, wantFenced: []string{"pg"}},
		"a volume that is local on one":  {records: []*record.Volume{shared, local}},
		"a client on NFS":                {edits: edits{nfs, client}},
		"a client that asks for it":      {edits: edits{client, freeze}, want: true, wantFenced: []string{"pg"}},
		"a global job":                   {edits: edits{nfs, global}, want: true},
		"a directory without a pin":      {edits: edits{directory}},
		"a local directory":              {edits: edits{directory}, pin: &record.Pin{Sources: []string{"/mnt/pg"}}},
		"a directory on the network":     {edits: edits{directory}, pin: &record.Pin{SharedPaths: []string{"/mnt/pg"}}, want: true},
	} {
		spec := api.NewJob()
		spec.Image = "postgres:17"
		spec.Volumes = []api.Volume{{Type: "volume", Source: "pg", Target: "/var/lib/postgresql/data"}}
		for _, edit := range tt.edits {
			edit(&spec)
		}
		volumes := func(string) []*record.Volume { return tt.records }

		if got := record.IsFrozen(&spec, 0, volumes, tt.pin); got != tt.want {
			t.Errorf("%s: got frozen %t, want %t", name, got, tt.want)
		}
		if got := record.FencedVolumes(&spec, 0, volumes); !slices.Equal(got, tt.wantFenced) {
			t.Errorf("%s: got the fenced volumes %q, want %q", name, got, tt.wantFenced)
		}
	}
}

package volumes_test

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
)

// By default, a Postgres server runs on n2 with its files on network storage. Node n1 is cut off from all others, and removes n2.
func TestRemovalWarnsOfFrozenWriters(t *testing.T) {
	frozenWeb := func(j *api.Job, _ *record.Assignment) { j.Image, j.OnPartition = "web", "freeze" }
	for name, tt := range map[string]struct {
		edit     func(*api.Job, *record.Assignment) // may be nil
		majority bool
		want     []string
	}{
		"a database server": {want: []string{"pg"}},
		"with a majority":   {majority: true},
		"a local volume":    {edit: func(j *api.Job, _ *record.Assignment) { j.Volumes[0].Data, j.OnPartition = "", "freeze" }},
		"another program":   {edit: func(j *api.Job, _ *record.Assignment) { j.Image = "web" }},
		"a frozen program":  {edit: frozenWeb, want: []string{"pg"}},
		"a stopped task":    {edit: func(_ *api.Job, a *record.Assignment) { a.State = api.Stopped }},
		"on another node":   {edit: func(_ *api.Job, a *record.Assignment) { a.Stamp.Mid = string(nodetest.ID("n3")) }},
	} {
		c := nodetest.NewWatched(t, 0)
		n2 := nodetest.ID("n2")
		stamp := gossip.Stamp{Major: 1, Mid: string(n2), Minor: 1, Writer: "w"}
		task := &record.Assignment{State: api.Running, StartedAt: c.Now, Stamp: stamp}
		c.AddApp(func(j *api.Job) {
			j.Image = "postgres:17"
			j.Volumes = []api.Volume{{Type: "volume", Source: "pg", Target: "/var/lib/postgresql/data", Data: api.DataOnNetwork}}
			if tt.edit != nil {
				tt.edit(j, task)
			}
		})
		job := c.Table.Job("app")
		task.Key, task.Hash = job.Slot(0), job.Hash
		nodetest.Learn(t, c.Core, c.Replica, task, c.Now)

		c.SetAway("n2")
		if !tt.majority {
			c.SetAway("n3")
			c.SetAway("n4")
		}
		c.Pass(time.Minute)

		var got []string
		for _, warning := range volumes.RemovalWarnings(c.World(c.Now), n2) {
			got = append(got, warning.Subject)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got warnings of %q, want %q", name, got, tt.want)
		}
	}
}

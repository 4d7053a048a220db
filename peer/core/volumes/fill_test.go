package volumes_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestServiceWaitsForTheJobThatFillsItsVolume(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.SetVolume("n1", "engineofn1", record.Volume{AdoptedEmpty: true, WaitingJobs: []string{"pg"}})
	pg := c.Table.Job("db").Spec
	pg.Name = "pg"
	pg.Volumes = []api.Volume{{Type: "volume", Source: "pgdata", Target: "/data"}}
	c.AddApp(func(j *api.Job) {
		j.Type = api.BatchJob
		j.Restart.Policy = "on-failure"
		j.Volumes = pg.Volumes
	})
	got := c.Bidder.Bid(nodetest.ID("n2"), bidding.Call{Wire: wire.MaxVersion, Job: pg, Slots: []int{0}}, core.LocalFacts{}, c.Now).Refusal
	if want := "waiting for job app to fill"; got == nil || !strings.Contains(got.Reason, want) {
		t.Errorf("got the refusal %+v, want %q", got, want)
	}
}

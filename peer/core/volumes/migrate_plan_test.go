package volumes_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

func TestMoveSendsWhatTheTargetLacks(t *testing.T) {
	c := nodetest.NewPrimary(t, 0, func(j *api.Job) {
		j.Volumes = append(j.Volumes, api.Volume{Type: "volume", Source: "logs", Target: "/logs"})
	})
	k := c.Table.Job("db").Slot(0)
	logs := record.Volume{
		Node: nodetest.ID("n2"), Priority: 1, Key: record.VolumeKey{Name: "logs", Engine: "engineofn2"},
		Stamp: gossip.Stamp{Major: 1 << 50, Minor: 1, Writer: "w"},
	}
	r, err := logs.Record(c.Now)
	testkit.Must(t, err)
	c.Take(r)

	got := volumes.PlanMigration(c.World(c.Now), k, nodetest.ID("n2")).Sent()
	if want := []string{"data"}; !slices.Equal(got, want) {
		t.Errorf("got %q sent, want %q", got, want)
	}
}

func TestVolumeOfAnEndedTaskIsNeeded(t *testing.T) {
	c := nodetest.NewPrimary(t, 0, nil)
	c.ReportByStart(action.Report{Key: c.Table.Job("db").Slot(0), Epoch: 1, State: api.Stopped}, c.Now)
	if got, want := len(policy.Moves(c.World(c.Now)).NeededOn(nodetest.ID("n1"))), 1; got != want {
		t.Errorf("got %d needed volumes, want %d", got, want)
	}
}

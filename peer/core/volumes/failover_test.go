package volumes_test

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
)

func TestFailoverOverrulesTheOldPrimary(t *testing.T) {
	c := nodetest.NewPrimary(t, 1, nil)
	c.Pass(time.Minute)
	promoted := volumes.Promoted{SnapshotTimes: map[string]time.Time{"data": c.Now}}
	failover, err := c.Volumes.MoveToCopy(c.Table.Job("db").Slot(0), api.Node{ID: nodetest.ID("n2"), Name: "n2"}, promoted, c.Now)
	testkit.Must(t, err)
	for _, copies := range []int{2, 0} {
		editJob(c, func(j *api.Job) { j.Copies = copies })
		c.Pass(10 * time.Second)
	}
	c.Take(failover...)
	got := c.Volumes.OwnRecord("data").AwaitsDemotion && volumes.PrimaryNode(c.World(c.Now), "data") == nodetest.ID("n2")
	if !got {
		t.Error("got the old primary's records, want the failover to hold")
	}
}

func TestRoomIsWhatABidSays(t *testing.T) {
	c := nodetest.NewPrimary(t, 1, nil)
	if !c.Volumes.CanRunTasks([]string{"data"}, c.Now) {
		t.Error("got no room for a task that needs nothing")
	}
	editJob(c, func(j *api.Job) { j.Driver = "other" })
	if c.Volumes.CanRunTasks([]string{"data"}, c.Now) {
		t.Error("got room for a task whose driver the node lacks, want none")
	}
}

func TestFailoverWaitsForACurrentView(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.AddApp(func(j *api.Job) {
		j.Volumes = []api.Volume{{Type: "volume", Source: "pgdata", Target: "/data"}}
		j.Copies = 1
	})
	voters := []api.NodeID{nodetest.ID("n1"), nodetest.ID("n2"), nodetest.ID("n3")}
	volumeCopy := record.Volume{Node: voters[0]}
	volumeCopy.BecomeCopy()
	c.SetVolume("n1", "engineofn1", volumeCopy)
	quorum := &record.Quorum{Voters: voters, LeaseTime: api.Duration(time.Minute)}
	c.SetVolume("n2", "engineofn2", record.Volume{Node: voters[1], Quorum: quorum})
	c.SetAway("n2")
	c.Pass(2 * time.Minute)
	for _, stale := range []*reason.Reason{reason.FromText("it has slept"), nil} {
		w := *c.World(c.Now)
		w.Stale = stale
		got := slices.ContainsFunc(c.Volumes.Reconcile(&w), func(a action.Action) bool {
			_, ok := a.(action.Promote)
			return ok
		})
		if want := stale == nil; got != want {
			t.Errorf("with the doubt %q it promotes its replica: got %t, want %t", stale, got, want)
		}
	}
}

package volumes_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/volumes"
)

func TestFailoverOverrulesTheOldPrimary(t *testing.T) {
	for bug, want := range map[planted.Bug]bool{planted.None: true, planted.YieldsToOldPrimary: false} {
		c := nodetest.NewPrimary(t, 1, "3", nil)
		c.Plant(core.Faults{Bug: bug})
		c.Pass(time.Minute)
		promoted := volumes.Promoted{SnapshotTimes: map[string]time.Time{"data": c.Now}}
		failover, err := c.Volumes().MoveToReplica(c.Job("db").Slot(0), api.Node{ID: nodetest.ID("n2"), Name: "n2"}, promoted, c.Now)
		testkit.Must(t, err)
		for _, copies := range []int{2, 0} {
			editJob(c, func(j *api.Job) { j.Copies = copies })
			c.Pass(10 * time.Second)
		}
		c.Take(failover...)
		got := c.Volumes().OwnRecord("data").AwaitsDemotion && volumes.PrimaryNode(c.World(c.Now), "data") == nodetest.ID("n2")
		if got != want {
			t.Errorf("with the bug %d, the failover holds: got %t, want %t", bug, got, want)
		}
	}
}

func TestRoomIsWhatABidSays(t *testing.T) {
	for bug, want := range map[planted.Bug]bool{planted.None: false, planted.PromotesUnfit: true} {
		c := nodetest.NewPrimary(t, 1, "3", nil)
		c.Plant(core.Faults{Bug: bug})
		if !c.Volumes().HasRoom([]string{"data"}, c.Now) {
			t.Error("got no room for a task that needs nothing")
		}
		editJob(c, func(j *api.Job) { j.Driver = "other" })
		if got := c.Volumes().HasRoom([]string{"data"}, c.Now); got != want {
			t.Errorf("with the bug %d, room without the driver: got %t, want %t", bug, got, want)
		}
	}
}

package alerts_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

// dismiss dismisses all past events, and returns the records.
func dismiss(c *nodetest.Watched) (recs []gossip.Record) {
	for _, e := range alerts.Events(alerts.Input{World: c.World(c.Now), Reports: c.Reports}) {
		r, err := c.Editor().Dismiss(e.Key, e.At, c.Now)
		if err != nil {
			c.T.Fatal(err)
		}
		recs = append(recs, r)
	}
	c.Take(recs...)
	return recs
}

// TestDismissalGoesWithItsJob also has the dismissals of two events meet, as after a partition.
func TestDismissalGoesWithItsJob(t *testing.T) {
	c, other := nodetest.NewWatched(t, 0), nodetest.NewWatched(t, 0)
	goBack := func(c *nodetest.Watched) {
		c.Wait(time.Second)
		spec := c.Table.Job("db").Spec
		spec.Command = []string{"new"}
		c.Write(change.Replace(spec.Spec(), api.WriteOptions{}))
		c.Wants("during the update")
		c.Write(change.Of(action.RollBack{Job: "db", ETag: c.Table.Job("db").ETag, Why: nodetest.SecretOutput}))
		c.Says(c.Wants("after it has failed", "rolled_back/db"), "was rolled back", "orch history db -o wide")
	}
	goBack(other)
	earlier := dismiss(other)
	goBack(c)
	goBack(c)
	c.Take(earlier...)
	c.Wants("after the dismissal of the earlier one", "rolled_back/db")
	later := dismiss(c)
	other.Take(later...)
	if r, _ := other.Replica.Get(later[0].Key); r.Stamp != later[0].Stamp {
		t.Errorf("the dismissal %s has won, want that of the later event", r.Value)
	}
	c.Pass(time.Minute)
	c.Wants("after its own dismissal")

	c.Write(change.Remove("db", api.WriteOptions{}))
	c.Pass(time.Minute)
	if r, _ := c.Replica.Get(later[0].Key); !r.Removed {
		t.Errorf("the job is removed, and the table has %s", r.Key)
	}
}

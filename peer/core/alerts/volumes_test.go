package alerts_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

func TestAlertsOfCopies(t *testing.T) {
	c := nodetest.NewWatched(t, 2)
	c.Wants("before the first copy")
	c.Failed["n3"] = "its disk is full"
	c.Pass(5 * time.Minute)
	const list = "orch volume ls --no-trunc -f job=db"
	c.Says(c.Wants("when one cannot be made", "copy_missing/data"), "on n3 yet: its disk is full", list)
	delete(c.Failed, "n3")
	c.Pass(time.Hour)
	c.Wants("when all are current")
	c.Failed["n2"] = "its disk is full"
	c.Pass(5 * time.Minute)
	c.Says(c.Wants("when one is not updated", "copy_old/data"), "an outdated copy of its data on n2", list)
	delete(c.Failed, "n2")
	c.Pass(2 * time.Minute)
	c.Wants("when it is again")

	finds := func(r alerts.Copy) {
		c.Reports = map[api.NodeID][]alerts.Condition{
			nodetest.ID("n2"): alerts.CopyConditions(c.World(c.Now), map[string]alerts.Copy{"data": r}),
		}
	}
	finds(alerts.Copy{SnapshotTime: c.Now, Unchanged: 2 * time.Minute})
	c.Wants("when it has missed one update")
	finds(alerts.Copy{SnapshotTime: c.Now, Unchanged: time.Hour})
	c.Says(c.Wants("when the primary has stopped in silence", "copy_old/data"), "on node n2 has not been updated since", list)
	finds(alerts.Copy{Unchanged: time.Hour})
	c.Says(c.Wants("when the copy was deleted", "copy_missing/data"), "on node n2 is incomplete", list)
	finds(alerts.Copy{SnapshotTime: c.Now, Damaged: true})
	c.Says(c.Wants("when it is damaged", "copy_damaged/data/"+nodetest.ID("n2").Short()), "checksum mismatches", "orch volume verify data")

	c.Reports = nil
	c.SetAway("n2")
	c.SetAway("n4")
	c.Pass(15 * time.Minute)
	c.Says(c.Wants("when too few nodes are left", "copy_missing/data"), "has 1 of the 2 copies", list)
	c.Reports = map[api.NodeID][]alerts.Condition{nodetest.ID("n3"): {{Fact: alerts.OldCopy{Volume: "data", Snapshot: noon}}}}
	c.Wants("when the last one is old too", "copy_missing/data", "copy_old/data")
	c.Reports = nil
	c.Write(change.Stop("db", api.WriteOptions{}))
	c.Wait(2 * time.Minute)
	c.Wants("when the job is stopped", "copy_missing/data")
	c.Reports = map[api.NodeID][]alerts.Condition{nodetest.ID("n1"): {{Fact: alerts.LostVolume{Volume: "data"}}}}
	c.Says(c.Wants("when the volume is gone", "copy_missing/data"), "only its copies still have the data", list)
}

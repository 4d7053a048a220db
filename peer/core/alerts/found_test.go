package alerts_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestNewestFoundDataComeFirst(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.SetVolume(string(record.FormerNode), record.FormerEngine, record.Volume{})
	found := func(incarnation, changed int64, isCopy bool) []alerts.Condition {
		return []alerts.Condition{dataFound("pgdata", incarnation, isCopy, time.Unix(changed, 0))}
	}
	const unranked = "one of 2 (cannot tell which is newest): node "
	for _, tt := range []struct {
		n2, n3 []alerts.Condition
		want   [2]string
	}{
		{found(1, 100, false), found(2, 200, false), [2]string{"newest of 2: node n3", "older than the data on node n3: node n2"}},
		{found(1, 200, false), found(2, 100, false), [2]string{"newest of 2: node n2", "older than the data on node n2: node n3"}},
		{found(1, 100, false), found(2, 100, false), [2]string{unranked + "n3", unranked + "n2"}},
		{found(1, 100, false), found(2, 0, false), [2]string{unranked + "n2", unranked + "n3"}},
		{found(1, 200, true), found(2, 100, false), [2]string{"the copy on node n2 has a later snapshot", "node n2 has a copy"}},
	} {
		reports := map[api.NodeID][]alerts.Condition{nodetest.ID("n2"): tt.n2, nodetest.ID("n3"): tt.n3}
		var got []string
		for _, a := range alerts.List(alerts.Input{World: c.World(c.Now), Reports: reports}) {
			if a.Kind == api.AlertDataFound {
				got = append(got, a.Message)
			}
		}
		if len(got) != 2 || !strings.Contains(got[0], tt.want[0]) || !strings.Contains(got[1], tt.want[1]) {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

func TestFoundDataAreInDoubtWhileNodesStillLook(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.SetVolume(string(record.FormerNode), record.FormerEngine, record.Volume{})
	c.Reports = map[api.NodeID][]alerts.Condition{nodetest.ID("n2"): {dataFound("pgdata", 1, false, c.Now)}}
	c.Others[2].Since = c.Now
	for _, want := range []bool{true, false} {
		c.Pass(15 * time.Second)
		got := c.Wants("after the restore", "data_found/pgdata/"+nodetest.ID("n2").Short()).Message
		if strings.Contains(got, "wait a moment") != want {
			t.Errorf("got %q, want advice to wait: %t", got, want)
		}
	}
}

func TestAlertOfFoundData(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	finds := func(node string, incarnation int64, isCopy bool) {
		c.Reports = map[api.NodeID][]alerts.Condition{nodetest.ID(node): {dataFound("data", incarnation, isCopy, time.Unix(1e9, 0))}}
	}
	id := func(node string) string { return "data_found/data/" + nodetest.ID(node).Short() }
	finds("n1", 7, false)
	c.Wants("when the report is of the node whose volume tasks use")
	finds("n2", 7, false)
	c.Says(c.Wants("when another node has data", id("n2")), "(as of 2001-09-09T01:46:40Z), but tasks use the volume on node n1",
		"orch status --dismiss data")
	dismiss(c)
	c.Pass(time.Minute)
	c.Wants("when that is dismissed")
	finds("n2", 8, false)
	c.Wants("when it has another volume of that name", id("n2"))
	finds("n3", 7, true)
	c.Says(c.Wants("when a third node has a copy", id("n3")), "n3 has a copy of volume data", "orch status --dismiss data")
}

func TestAlertOfDataInTheWayOfACopy(t *testing.T) {
	c := nodetest.NewWatched(t, 2)
	c.Pass(time.Minute)
	c.Reports = map[api.NodeID][]alerts.Condition{nodetest.ID("n2"): {dataFound("data", 7, true, time.Time{})}}
	c.Wants("when a node has found the replica that the table lists")
	c.Reports = map[api.NodeID][]alerts.Condition{nodetest.ID("n2"): {dataFound("data", 7, false, time.Time{})}}
	c.Says(c.Wants("when it has data there", "data_found/data/"+nodetest.ID("n2").Short()), "db.0 n2 --without-data",
		"orch status --dismiss data")
}

func dataFound(volume string, incarnation int64, isCopy bool, changed time.Time) alerts.Condition {
	if changed.Unix() == 0 {
		changed = time.Time{}
	}
	return alerts.Condition{Fact: alerts.FoundData{Volume: volume, Incarnation: incarnation, Copy: isCopy, Changed: changed}}
}

package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// The first release did not record which node is the home of a slot. After an upgrade, a node
// records that for the tasks that it runs.
func TestDataOfTheFirstReleaseIsClaimed(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, table, r := aCore(t, now, new([]members.Member))
	r.Value = []byte(`{"spec":{"name":"web","driver":"fake","image":"pg","volumes":[{"type":"bind","source":"/srv","target":"/data"}]},"updated_at":"2026-01-01T00:00:00Z"}`)
	r.Stamp.Minor++
	c.Apply(now, table.Load(now, r).Changed, nil)
	j := c.Job("web")
	c.SetContainers([]action.Container{{Driver: "fake", Container: runtime.Container{
		ID: "x", State: runtime.Running, StartedAt: now,
		Labels: runtime.Labels{Cluster: "c", Job: "web", Life: j.Incarnation(), Epoch: 1, Node: "a", Boot: "b0", TemplateHash: j.Hash},
	}}}, nil, now)
	for range 3 {
		now = now.Add(time.Second)
		if slices.ContainsFunc(turn(c, now), func(a action.Action) bool { _, ok := a.(action.RecordData); return ok }) {
			return
		}
		c.Apply(now, table.Load(now, c.Outbox()...).Changed, nil)
	}
	t.Error("the node does not record that it has the data")
}

// The home of a slot is the node that ran it last, in whatever order the records arrive. A home
// that a user has chosen wins over that.
func TestHomesMerge(t *testing.T) {
	rec := func(node string, stamp gossip.Stamp) gossip.Record {
		return gossip.Record{Key: "h/pg/0", Value: []byte(`{"node":"` + node + `"}`), Stamp: stamp}
	}
	early, late := gossip.Stamp{Mid: core.RanAs(record.SlotKey{Job: "pg", Incarnation: 1 << 40}, 9), Minor: 7, Writer: "b"}, gossip.Stamp{Mid: core.RanAs(record.SlotKey{Job: "pg", Incarnation: 1 << 40}, 10), Minor: 1, Writer: "a"}
	for _, tt := range []struct {
		name  string
		recs  []gossip.Record
		where api.NodeID
	}{
		{"records in order", []gossip.Record{rec("x", early), rec("y", late)}, "y"},
		{"records in reverse order", []gossip.Record{rec("y", late), rec("x", early)}, "y"},
		{"chosen by a user", []gossip.Record{rec("z", gossip.Stamp{Major: 1, Minor: 1, Writer: "a"}), rec("y", late)}, "z"},
	} {
		x := core.NewIndex(testkit.Quiet())
		for _, r := range tt.recs {
			x.Apply(r)
		}
		if h := x.Home(record.PinKey{Job: "pg"}); h == nil || h.Node != tt.where {
			t.Errorf("%s: the home is %+v, want %s", tt.name, h, tt.where)
		}
	}
	x := core.NewIndex(testkit.Quiet())
	for _, key := range []string{"h/pg/00", "h/pg/-1", "h/pg", "h/PG/0", "h/pg/0/0"} {
		if x.Apply(gossip.Record{Key: key, Value: []byte(`{"node":"x"}`), Stamp: late}) {
			t.Errorf("%q is accepted as the key of a home", key)
		}
	}
	if got := (record.PinKey{Job: "pg", Slot: 3}).Record(); !strings.HasPrefix(got, "h/") || record.Rules().Parent(got) != "" || !record.Rules().Keep(gossip.Record{Key: got}, gossip.Record{}) {
		t.Errorf("record %s does not stay when its job is removed", got)
	}
}

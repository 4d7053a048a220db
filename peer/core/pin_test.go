package core_test

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/runtime"
)

// The first release did not record which node is the home of a slot. After an upgrade, a node
// records that for the tasks that it runs.
func TestDataOfTheFirstReleaseIsClaimed(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, table, r := aCore(t, now, new([]members.Member))
	r.Value = []byte(
		`{"spec":{"name":"web","driver":"fake","image":"pg","volumes":[{"type":"bind","source":"/srv","target":"/data"}]},"updated_at":"2026-01-01T00:00:00Z"}`)
	r.Stamp.Minor++
	c.Apply(now, table.Load(now, r).Changed, nil)
	j := c.Job("web")
	c.SetContainers([]action.Container{{Driver: "fake", Container: runtime.Container{
		ID: "x", State: runtime.Running, StartedAt: now,
		Labels: runtime.Labels{Cluster: "c", Job: "web", Incarnation: j.Incarnation(),
			Epoch: 1, Node: "a", Boot: "b0", TemplateHash: j.Hash},
	}}}, nil, now)
	for range 3 {
		now = now.Add(time.Second)
		if slices.ContainsFunc(turn(c, now), func(a action.Action) bool { _, ok := a.(action.RecordPin); return ok }) {
			return
		}
		c.Apply(now, table.Load(now, c.Outbox()...).Changed, nil)
	}
	t.Error("the node does not record that it has the data")
}

package core

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// One of three nodes learns that another node replaced its task ten seconds ago. The third node shows which of the two was cut off.
func TestOnlyOwnOutagesAreCounted(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	aliveFor := func(d time.Duration) world.Node {
		return world.Node{Member: true, Alive: true, AliveChangedAt: now.Add(-d), AbsentSince: now.Add(-d)}
	}
	deadFor := func(d time.Duration) world.Node {
		node := aliveFor(d)
		node.Alive = false
		return node
	}

	for _, tt := range []struct {
		name         string
		other, third world.Node
		want         int
	}{
		{"both have just returned", aliveFor(time.Second), aliveFor(time.Second), 1},
		{"the third has not returned yet", aliveFor(time.Second), deadFor(9 * time.Second), 1},
		{"neither was missed", aliveFor(time.Hour), aliveFor(time.Hour), 1},
		{"neither was missed since the previous outage", aliveFor(20 * time.Second), aliveFor(20 * time.Second), 1},
		{"the third has stayed", aliveFor(time.Second), aliveFor(time.Hour), 0},
		{"the third joined shortly before", aliveFor(time.Second), aliveFor(20 * time.Second), 0},
		{"the record arrives before its node returns", deadFor(9 * time.Second), aliveFor(20 * time.Second), 0},
	} {
		self := aliveFor(time.Hour)
		w := &world.World{Self: "self", Now: now}
		w.Nodes = map[api.NodeID]*world.Node{"self": &self, "other": &tt.other, "third": &tt.third}
		for id, node := range w.Nodes {
			node.ID = id
		}
		spare := &record.Assignment{
			Stamp: gossip.Stamp{Major: 2, Mid: "other"}, AuctionKind: reason.KindSpare, AcceptedAt: now.Add(-10 * time.Second),
		}

		var history outageHistory
		history.noteReplacement(w, spare)

		if got := len(history.ends); got != tt.want {
			t.Errorf("%s: got %d outages, want %d", tt.name, got, tt.want)
		}
	}
}

func TestStallsAndForeignAwardsAreNoOutages(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	w := &world.World{Self: "self", Now: now, Nodes: map[api.NodeID]*world.Node{
		"self":     {ID: "self", Member: true, Alive: true},
		"steady":   {ID: "steady", Member: true, Alive: true},
		"returned": {ID: "returned", Member: true, Alive: true, AliveChangedAt: now},
	}}

	for _, tt := range []struct {
		name       string
		lastTick   time.Time
		spareAge   time.Duration
		auctioneer api.NodeID
		want       int
	}{
		{"an outage", now.Add(-time.Second), 4 * time.Second, "steady", 1},
		{"an outage after a boot", time.Time{}, 4 * time.Second, "steady", 1},
		{"a brief outage", now.Add(-time.Second), 2 * time.Second, "steady", 0},
		{"a pause", now.Add(-10 * time.Second), 8 * time.Second, "steady", 0},
		{"a pause that leaves the view current", now.Add(-4600 * time.Millisecond), 3 * time.Second, "steady", 0},
		{"an award by a returning node", now.Add(-time.Second), 4 * time.Second, "returned", 0},
	} {
		var history outageHistory
		history.noteTick(tt.lastTick, now)
		history.noteReplacement(w, &record.Assignment{
			Stamp: gossip.Stamp{Major: 2, Mid: "steady"}, AuctionKind: reason.KindSpare,
			Auctioneer: tt.auctioneer, AcceptedAt: now.Add(-tt.spareAge),
		})

		if got := len(history.ends); got != tt.want {
			t.Errorf("%s: got %d outages, want %d", tt.name, got, tt.want)
		}
	}
}

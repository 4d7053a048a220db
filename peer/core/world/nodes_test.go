package world_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/world"
)

func TestPresence(t *testing.T) {
	now := nodetest.Now
	for what, test := range map[string]struct {
		node     world.Node
		failover time.Duration
		want     world.Presence
	}{
		"alive":                     {world.Node{Alive: true, Left: true, UnknownUntil: now.Add(1)}, time.Hour, world.Alive},
		"dead":                      {world.Node{AbsentSince: now}, 0, world.Gone},
		"never seen":                {world.Node{}, 0, world.Gone},
		"failover_after lasts":      {world.Node{AbsentSince: now.Add(-9)}, 10, world.Unknown},
		"failover_after has passed": {world.Node{AbsentSince: now.Add(-10)}, 10, world.Gone},
		"restarting":                {world.Node{AbsentSince: now.Add(-10), UnknownUntil: now.Add(1)}, 0, world.Unknown},
		"the later deadline counts": {world.Node{AbsentSince: now.Add(-9), UnknownUntil: now.Add(-1)}, 10, world.Unknown},
		"left":                      {world.Node{AbsentSince: now, UnknownUntil: now.Add(1), Left: true}, time.Hour, world.Gone},
	} {
		if got := test.node.PresenceAt(now, test.failover); got != test.want {
			t.Errorf("%s: got presence %d, want %d", what, got, test.want)
		}
	}
}

func TestRanks(t *testing.T) {
	nodes := map[api.NodeID]*world.Node{}
	const n, jobs = 10, 5000
	for i := range n {
		id := api.NodeID(fmt.Sprintf("12D3KooWnode%02d", i))
		nodes[id] = &world.Node{ID: id, Alive: true, State: world.StateReady}
	}
	first := map[api.NodeID]int{}
	for i := range jobs {
		first[world.Ranks(fmt.Sprintf("job-%d", i), api.FormatOne, nodes)[0]]++
	}
	for id := range nodes { // the standard deviation is 21
		if got := first[id]; got < jobs/n*8/10 || got > jobs/n*12/10 {
			t.Errorf("%s coordinates %d of %d jobs, want about %d", id, got, jobs, jobs/n)
		}
	}
}

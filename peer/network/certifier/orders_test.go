package certifier

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/domains"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Two nodes have an old view for a minute. Neither orders meanwhile, and afterwards the second still leaves the first its time.
func TestOrderWaitsForACurrentView(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	nodes := map[api.NodeID]*world.Node{}
	for _, id := range []api.NodeID{"a", "b"} {
		nodes[id] = &world.Node{ID: id, Alive: true, State: world.StateReady, ReadsFormat: api.FormatFour}
	}
	var got []time.Duration
	for id := range nodes {
		table := index.New(id, start, nil, testkit.Quiet())
		var p progress
		for at := time.Duration(0); at < time.Hour; at += time.Second {
			w := &world.World{Self: id, Now: start.Add(at), Index: table, Nodes: nodes, Clock: world.ClockRight}
			if at < time.Minute {
				w.Stale = reason.FromText("it has slept")
			}
			name := domains.CertState{Name: "shop.example.org", Runs: true, World: w}
			if new(Certifier).next(name, &p) != nil {
				got = append(got, at)
				break
			}
		}
	}
	slices.Sort(got)
	if want := []time.Duration{time.Minute, 90 * time.Second}; !slices.Equal(got, want) {
		t.Errorf("the nodes would order after %v, want %v", got, want)
	}
}

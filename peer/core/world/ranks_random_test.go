package world_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

func TestRanksProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		job := rapid.StringMatching(`[a-z][a-z0-9]{0,8}`).Draw(t, "job")
		ids := rapid.SliceOfNDistinct(rapid.StringMatching(`[A-Za-z0-9]{1,6}`), 1, 12, rapid.ID).Draw(t, "ids")
		nodes := map[api.NodeID]*world.Node{}
		may := map[api.NodeID]bool{}
		for _, s := range ids {
			id := api.NodeID(s)
			n := &world.Node{ID: id, Alive: rapid.Bool().Draw(t, "alive"),
				State: rapid.SampledFrom([]string{"", world.StateStarting, world.StateReady, world.StateReady, world.StateDraining, world.StateLeaving}).Draw(t, "state")}
			nodes[id] = n
			if n.Alive && (n.State == world.StateReady || n.State == world.StateDraining) {
				may[id] = true
			}
		}
		ranks := world.Ranks(job, api.FormatOne, nodes)
		if len(ranks) != len(may) || slices.ContainsFunc(ranks, func(id api.NodeID) bool { return !may[id] }) {
			t.Fatalf("got ranks %v, want the nodes %v", ranks, may)
		}
		if len(ranks) == 0 {
			return
		}
		// The order of the map does not matter, nor do nodes that have no rank.
		again := map[api.NodeID]*world.Node{}
		for _, s := range slices.Backward(ids) {
			if may[api.NodeID(s)] {
				again[api.NodeID(s)] = nodes[api.NodeID(s)]
			}
		}
		if got := world.Ranks(job, api.FormatOne, again); !slices.Equal(got, ranks) {
			t.Fatalf("the same nodes rank as %v, then as %v", ranks, got)
		}
		// When a node dies, the others keep their order.
		dead := rapid.SampledFrom(ranks).Draw(t, "dead")
		delete(again, dead)
		want := slices.DeleteFunc(slices.Clone(ranks), func(id api.NodeID) bool { return id == dead })
		if got := world.Ranks(job, api.FormatOne, again); !slices.Equal(got, want) {
			t.Fatalf("without %s: got %v, want %v", dead, got, want)
		}
	})
}

package world_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

func drawNodeIDs(t *rapid.T) []api.NodeID {
	pattern := rapid.SampledFrom([]string{"[a-z]{6}", "[a-z]{5,6}"}).Draw(t, "pattern")
	id := rapid.Map(rapid.StringMatching(pattern), func(s string) api.NodeID { return api.NodeID(s) })
	return rapid.SliceOfN(id, 1, 40).Draw(t, "ids")
}

func TestAppendRendezvous(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ids := drawNodeIDs(t)
		var want []uint64
		for _, id := range ids {
			want = append(want, world.Rendezvous("web", id))
		}

		if got := world.AppendRendezvous(nil, "web", ids); !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

// The lazy rank must agree with the order of all nodes, while nodes come and go.
func TestOwnRankAgreesWithRanks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ids := drawNodeIDs(t)
		job := &record.Job{Spec: api.Job{Name: "web"}, Format: record.Format + 1}
		w := &world.World{Self: ids[0], Nodes: map[api.NodeID]*world.Node{}, RankCache: new(world.RankCache)}
		for _, id := range ids {
			w.Nodes[id] = &world.Node{ID: id, Alive: true, State: world.StateReady, ReadsFormat: record.Format + 1}
		}

		for range 10 {
			node := w.Nodes[rapid.SampledFrom(ids).Draw(t, "node")]
			node.Alive = rapid.Bool().Draw(t, "alive")
			node.ReadsFormat = rapid.IntRange(record.Format, record.Format+1).Draw(t, "format")
			w.RankCache.Begin()

			ranks := w.Ranks(job)
			place := slices.Index(ranks, w.Self)
			higher := ranks[:max(place, 0)]
			rank := w.OwnRank(job)

			count := rapid.IntRange(0, len(ids)).Draw(t, "count")
			got := []bool{rank.Ranked, rank.HasHigher(count), rank.AllHigher(func(id api.NodeID) bool { return id != node.ID })}
			want := []bool{place >= 0, len(higher) >= count, !slices.Contains(higher, node.ID)}
			if !slices.Equal(got, want) || !slices.Equal(rank.Higher(), higher) {
				t.Fatalf("got %v below %v, want %v below %v", got, rank.Higher(), want, higher)
			}
		}
	})
}

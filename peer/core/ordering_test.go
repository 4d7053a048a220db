package core_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/consistency"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/world"
)

func TestArbiters(t *testing.T) {
	for name, tt := range map[string]struct {
		down  []string
		older string
		want  consistency.Reason
	}{
		"all upgraded":            {},
		"one down":                {down: []string{"n2"}},
		"half down":               {down: []string{"n2", "n3"}, want: consistency.Minority},
		"an older node":           {older: "n4", want: consistency.OlderNode},
		"an older node that died": {older: "n4", down: []string{"n4"}},
	} {
		c := nodetest.NewPrimary(t, 1, "3", nil)
		for i, member := range c.Others {
			c.Others[i].Tags = maps.Clone(member.Tags)
			c.Others[i].Tags[world.TagFeatureLevel] = "4"
			if member.Tags[world.TagName] == tt.older {
				c.Others[i].Tags[world.TagFeatureLevel] = "3"
			}
		}
		for _, node := range tt.down {
			c.SetAway(node)
		}

		if got := c.Peers.WhyUnordered(); got != tt.want {
			t.Errorf("%s: got the reason %q, want %q", name, got, tt.want)
		}

		coordinators := world.Ranks("web", api.FormatOne, c.World(c.Now).Nodes)
		want := slices.DeleteFunc(coordinators, func(id api.NodeID) bool { return nodetest.Names[id] == tt.older })
		if got := c.Peers.RankArbiters("web"); !slices.Equal(got, want) {
			t.Errorf("%s: got the arbiters %v, want %v", name, got, want)
		}
	}
}

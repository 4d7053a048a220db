package world_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

func TestGate(t *testing.T) {
	type on = map[string]record.Volume
	name := []string{"pgdata"}
	replica := record.Volume{Replica: true, Priority: record.GivenUp}
	for _, tt := range []struct {
		on   on
		seen world.Seen
		want world.DataState
	}{
		{want: world.DataNew},
		{on: on{"n2": {}}, want: world.DataNewest},
		{on: on{"n1": {Shared: true}}, want: world.DataNewest},
		{on: on{"n2": {MayBeEmpty: true}}, want: world.DataAccepted},
		{on: on{"n1": {Priority: 1}, "n2": {}}, want: world.DataElsewhere},
		{on: on{"n2": replica}, want: world.DataElsewhere},
		{on: on{"n2": {Priority: record.GivenUp}}, want: world.DataOld},
		{on: on{"n2": {Filling: record.Filling{FillFor: []string{"pg"}, Filler: "gone"}}}, want: world.DataUnfilled},
		{on: on{"n2": {}}, seen: world.Seen{Empty: name}, want: world.DataUnfilled},
		{on: on{"n2": {}}, seen: world.Seen{Lost: name}, want: world.DataLost},
		{seen: world.Seen{Unknown: name}, want: world.DataUnknown},
		{seen: world.Seen{Writers: map[string]string{"pgdata": "old"}}, want: world.DataForeign},
	} {
		c := nodetest.NewWatched(t, 0)
		for node, v := range tt.on {
			c.SetVolume(node, "engineof"+node, v)
		}
		j := &record.Job{Spec: api.Job{Name: "pg", Scratch: []string{"/cache"}, Volumes: []api.Volume{
			{Type: "volume", Source: "pgdata", Target: "/data"}, {Type: "volume", Source: "cache", Target: "/cache"},
		}}}
		got := c.World(c.Now).Gate(j, j.Slot(0), nodetest.ID("n2"), tt.seen)
		passes := slices.Contains([]world.DataState{world.DataNew, world.DataNewest, world.DataAccepted}, tt.want)
		if len(got) != 1 || got[0].State != tt.want || (got.Held() == nil) != passes {
			t.Errorf("got %v, want one verdict %q that passes: %t", got, tt.want, passes)
		}
	}
}

package world_test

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
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestImages(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, table, web := nodetest.NewCore(t, now, new([]members.Member)) // its job web has no image
	check := func(what string, want ...string) {
		t.Helper()
		got, err := c.World(now).Images()
		got = slices.DeleteFunc(got, func(name string) bool { return name == "" })
		slices.Sort(got)
		if err != nil || !slices.Equal(slices.Compact(got), want) {
			t.Errorf("%s: Images = %q, %v, want %q", what, got, err, want)
		}
	}
	ch := func(ch change.Change) {
		t.Helper()
		nodetest.Put(t, c, table, ch, now)
	}
	unreadable := func(name, value string) {
		stamp := web.Stamp
		stamp.Minor++
		c.Table.Apply(now, table.Load(now, gossip.Record{Key: record.JobKey(name), Value: []byte(value), Stamp: stamp}).Changed, nil)
	}
	spec := api.NewJob()
	spec.Name, spec.Driver, spec.Image = "db", "fake", "pg:1"
	nodetest.Create(t, c, table, spec, now)
	check("a new job", "pg:1")
	spec.Image = "pg:2"
	ch(change.Replace(spec, api.WriteOptions{}))
	check("the job has changed", "pg:1", "pg:2")
	spec.Image = "pg:3"
	spec.Volumes = []api.Volume{{Type: "image", Source: "seed:1", Target: "/seed"}}
	ch(change.Replace(spec, api.WriteOptions{}))
	ch(change.Stop("db", api.WriteOptions{}))
	check("the job has changed again, and is stopped", "pg:2", "pg:3", "seed:1")

	unreadable("new",
		`{"format":99,"spec":{"name":"new","image":"app:2","more":[1],"volumes":[{"type":"image","source":"site:1"}]},"previous":{"image":"app:1"}}`)
	check("a job of a later format", "app:1", "app:2", "pg:2", "pg:3", "seed:1", "site:1")
	ch(change.Remove("db", api.WriteOptions{}))
	check("a job is removed", "app:1", "app:2", "site:1")

	for _, value := range []string{`{"format":99,"spec":{"images":["app:2"]}}`, `?`} {
		unreadable("odd", value)
		if got, err := c.World(now).Images(); err == nil || !strings.Contains(err.Error(), "job odd") {
			t.Errorf("a job with the record %s: Images = %q, %v, want an error that names the job", value, got, err)
		}
		c.Table.Apply(now, nil, []string{record.JobKey("odd")})
	}
}

// A node that has not compared its table with others yet may lack jobs.
func TestImagesOfANodeThatIsNotReady(t *testing.T) {
	c := core.New(core.Config{Zones: time.LoadLocation, ID: "a", Name: "a",
		Cluster: nodetest.Cluster{Replica: gossip.NewTable(record.Rules()), Others: new([]members.Member)}, Log: testkit.Quiet()})
	if got, err := c.World(time.Time{}).Images(); err == nil {
		t.Errorf("Images = %q, want an error", got)
	}
}

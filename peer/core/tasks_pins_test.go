package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/runtime"
)

// A task wrote to a directory on n2. That became a volume, and has moved to n1. Then the job mounts the directory again.
func TestHomeFollowsADirectoryThatHasMoved(t *testing.T) {
	c := nodetest.NewPrimary(t, 0, func(j *api.Job) {
		j.Volumes[0] = api.NamedVolume("data", "/srv/data")
		j.Volumes[0].Target = "/data"
	})
	value := `{"node":"` + string(nodetest.ID("n2")) + `","name":"n2","sources":["/srv/data"]}`
	c.Take(gossip.Record{Key: "h/db/0", Value: []byte(value), Stamp: gossip.Stamp{Major: 5, Minor: 1, Writer: "b"}, Time: c.Now.UnixMilli()})
	j := c.Table.Job("db")
	c.Machine.SetContainers([]action.Container{{Driver: "fake",
		ID: "x", State: runtime.Running, StartedAt: c.Now,
		Labels: runtime.Labels{Cluster: "c", Job: "db", Incarnation: j.Incarnation(), Epoch: 1, Node: nodetest.ID("n1"), TemplateHash: j.Hash},
	}}, nil, c.Now)
	for range 3 {
		c.Now = c.Now.Add(10 * time.Second)
		for _, a := range nodetest.Tick(c.Core, c.Now) {
			if _, ok := a.(action.RecordPin); ok {
				c.CarryOut(c.Flow(a))
			}
		}
		c.Take(c.Table.Outbox()...)
	}
	if h := c.World(c.Now).PinRecord(j.Slot(0).PinKey()); h.Node != nodetest.ID("n1") || strings.Join(h.Sources, " ") != "/srv/data" {
		t.Errorf("the home is %+v, want n1 with /srv/data", h)
	}
}

// A new job of the name of a removed one finds its data for four weeks, and for one week if it was a batch job. A
// job that exists keeps its home for ever.
func TestHomesOfRemovedJobsGo(t *testing.T) {
	const day = 24 * time.Hour
	for _, tt := range []struct {
		name          string
		kind          api.JobType
		removed       bool
		after, atMost time.Duration // when the home is still there, and when it is gone
	}{
		{"a service", api.ServiceJob, true, 27 * day, 29 * day},
		{"a batch job", api.BatchJob, true, 6 * day, 8 * day},
		{"a job that exists", api.ServiceJob, false, 400 * day, 0},
	} {
		now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		c, table, _ := nodetest.NewCore(t, now, &[]members.Member{{ID: "a", Boot: "b1", Status: members.Alive}})
		spec := api.NewJob()
		spec.Name, spec.Driver, spec.Type = "pg", "fake", tt.kind
		spec.Volumes = []api.Volume{{Type: "bind", Source: "/srv", Target: "/data"}}
		nodetest.Create(t, c, table, spec, now)
		home, err := c.Keep(c.Table.Job("pg").Slot(0), 1, []string{"/srv"}, nil, now)
		if err != nil {
			t.Fatal(err)
		}
		c.Table.Apply(now, table.Load(now, home).Changed, nil)
		if tt.removed {
			nodetest.Put(t, c, table, change.Remove("pg", api.WriteOptions{}), now)
		}
		there := func(after time.Duration) bool {
			for range 2 {
				nodetest.Tick(c, now.Add(after))
				c.Table.Apply(now, table.Load(now, c.Table.Outbox()...).Changed, nil)
				after += time.Hour
			}
			r, ok := table.Get(home.Key)
			return ok && !r.Removed
		}
		if !there(time.Hour) || !there(tt.after) {
			t.Errorf("%s: its home is gone after %v", tt.name, tt.after)
		}
		if tt.atMost > 0 && there(tt.atMost) {
			t.Errorf("%s: its home is still there after %v", tt.name, tt.atMost)
		}
	}
}

// The first release did not record which node is the home of a slot. After an upgrade, a node
// records that for the tasks that it runs.
func TestDataOfTheFirstReleaseIsClaimed(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, table, r := nodetest.NewCore(t, now, new([]members.Member))
	r.Value = []byte(
		`{"spec":{"name":"web","driver":"fake","image":"pg","volumes":[{"type":"bind","source":"/srv","target":"/data"}]},"updated_at":"2026-01-01T00:00:00Z"}`)
	r.Stamp.Minor++
	c.Table.Apply(now, table.Load(now, r).Changed, nil)
	j := c.Table.Job("web")
	c.Machine.SetContainers([]action.Container{{Driver: "fake",
		ID: "x", State: runtime.Running, StartedAt: now,
		Labels: runtime.Labels{Cluster: "c", Job: "web", Incarnation: j.Incarnation(),
			Epoch: 1, Node: "a", Boot: "b0", TemplateHash: j.Hash}}}, nil, now)
	for range 3 {
		now = now.Add(time.Second)
		if slices.ContainsFunc(nodetest.Tick(c, now), func(a action.Action) bool { _, ok := a.(action.RecordPin); return ok }) {
			return
		}
		c.Table.Apply(now, table.Load(now, c.Table.Outbox()...).Changed, nil)
	}
	t.Error("the node does not record that it has the data")
}

func TestTaskDoesNotStartWithoutItsPin(t *testing.T) {
	for _, superseded := range []bool{false, true} {
		v := nodetest.NewVolumeNode(t)
		spec := api.NewJob()
		spec.Name = "files"
		spec.Driver = "fake"
		spec.Volumes = []api.Volume{{Type: "bind", Source: "/srv/files", Target: "/files"}}
		v.JobRecord = nodetest.Create(t, v.Core, v.Replica, spec, v.Now)
		if refusal := v.Award(1); refusal != nil {
			t.Fatalf("got the refusal %v, want the award accepted", refusal)
		}

		started := false
		f := v.Flow(action.Start{Key: v.Table.Job("files").Slot(0), Epoch: 1})
		for e := f.Resume(nil, v.Now); e != nil; e = f.Resume(nil, v.Now) {
			switch e := e.(type) {
			case *effect.Store:
				if superseded {
					e.Greater = e.Records
				} else {
					v.Take(e.Records...)
				}
			case *effect.Run:
				started = true
			}
		}

		if want := !superseded; started != want {
			t.Errorf("every write of the pin is superseded: %t; got started %t, want %t", superseded, started, want)
		}
	}
}

package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/change"
)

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
		c, table, _ := aCore(t, now, &[]members.Member{{ID: "a", Boot: "b1", Status: members.Alive}})
		spec := api.NewJob()
		spec.Name, spec.Driver, spec.Type = "pg", "fake", tt.kind
		spec.Volumes = []api.Volume{{Type: "bind", Source: "/srv", Target: "/data"}}
		create(t, c, table, spec, now)
		home, err := c.Keep(c.Job("pg").Slot(0), 1, []string{"/srv"}, nil, now)
		if err != nil {
			t.Fatal(err)
		}
		c.Apply(now, table.Load(now, home).Changed, nil)
		if tt.removed {
			put(t, c, table, change.Remove("pg", api.WriteOptions{}), now)
		}
		there := func(after time.Duration) bool {
			for range 2 {
				turn(c, now.Add(after))
				c.Apply(now, table.Load(now, c.Outbox()...).Changed, nil)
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

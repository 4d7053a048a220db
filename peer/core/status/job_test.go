package status_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// running returns a node that knows of so many jobs, each with three running tasks, on thirty
// nodes.
func running(b *testing.B, jobs int) *core.Core {
	b.Helper()
	now := time.Now()
	var others []members.Member
	for i := range 30 {
		others = append(others, members.Member{ID: fmt.Sprintf("12D3KooW%044d", i), Boot: "b2",
			Status: members.Alive, Since: now, Tags: map[string]string{"s": world.StateReady, "r": "2"}})
	}
	c, table, _ := nodetest.NewCore(b, now, &others)
	for i := range jobs {
		j := nodetest.Job(fmt.Sprintf("job-%d", i), 3)
		r, err := (*record.Job).Record(j, now)
		recs := []gossip.Record{r}
		for slot := range j.Spec.Replicas {
			r, errSlot := (*record.Assignment).Record(&record.Assignment{
				State: api.Running, Hash: j.Hash, Key: j.Slot(slot), Stamp: gossip.Stamp{Major: 1,
					Mid: others[(i+slot)%len(others)].ID, Minor: 1, Writer: "w"},
			}, now)
			recs, err = append(recs, r), errors.Join(err, errSlot)
		}
		if err != nil {
			b.Fatal(err)
		}
		c.Table.Apply(now, table.Load(now, recs...).Changed, nil)
	}
	return c
}

// BenchmarkLists compares the time to list 2,000 jobs with that for 200, by the fastest run of
// each. If the time grows with the number of jobs, the metric "times" is about 10. "µs-locked" is
// how long the longer list keeps the lock of the node.
func BenchmarkLists(b *testing.B) {
	few, many := running(b, 200), running(b, 2000)
	lists := map[string]func(*world.World, []*record.Job){
		"jobs": func(w *world.World, jobs []*record.Job) {
			for _, j := range jobs {
				status.Job(w, j)
			}
		},
		"tasks": func(w *world.World, jobs []*record.Job) {
			for _, j := range jobs {
				for _, k := range status.SlotsToShow(w, j, false) {
					status.Task(w, j, k)
				}
			}
		},
	}
	for name, list := range lists {
		b.Run(name, func(b *testing.B) {
			short, long, locked := time.Hour, time.Hour, time.Hour
			fastest := func(c *core.Core, all time.Duration) time.Duration {
				began := time.Now()
				w := c.World(began)
				if c == many {
					locked = min(locked, time.Since(began))
				}
				list(w, w.AllJobs())
				return min(all, time.Since(began))
			}
			for b.Loop() {
				short, long = fastest(few, short), fastest(many, long)
			}
			b.ReportMetric(float64(long)/float64(short), "times")
			b.ReportMetric(float64(long.Microseconds()), "µs/2000")
			b.ReportMetric(float64(locked.Microseconds()), "µs-locked")
		})
	}
}

package monitor_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// createdJobs returns the jobs whose creation n reports within a second, with "reset" for a reset, and the last ID.
func createdJobs(c *peertest.Cluster, n *peertest.Node, f api.EventFilter) (jobs []string, lastID string) {
	ctx, cancel := context.WithTimeout(c.T.Context(), time.Second)
	defer cancel()

	f.Types = []api.EventType{api.EventJobCreated}
	err := n.Agent.Events(ctx, f, func(e api.Event) error {
		lastID = e.ID
		if e.Type == api.EventReset {
			jobs = append(jobs, "reset")
		} else if e.Job != "" {
			jobs = append(jobs, e.Job)
		}
		return nil
	})
	if ctx.Err() == nil {
		c.Did(nil, err)
	}
	return jobs, lastID
}

// A client reads events at n0, and resumes at n1.
func TestClusterResumesEventsAtAnotherNode(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		fault     func(*peertest.Cluster)
		wantReset bool
	}{
		"no fault":             {func(*peertest.Cluster) {}, false},
		"n0 crashes":           {func(c *peertest.Cluster) { c.Crash(c.Nodes[0]) }, false},
		"n0 restarts":          {func(c *peertest.Cluster) { c.Restart(c.Nodes[0]) }, false},
		"n1 restarts":          {func(c *peertest.Cluster) { c.Restart(c.Nodes[1]) }, true},
		"n1 is cut off":        {func(c *peertest.Cluster) { c.Split(c.Nodes[1:2]); c.Pass(10 * time.Second); c.Heal() }, true},
		"n1 has a wrong clock": {func(c *peertest.Cluster) { c.Nodes[1].SetClock(20 * time.Second) }, true},
		"n2 has a wrong clock": {func(c *peertest.Cluster) { c.Nodes[2].SetClock(20 * time.Second) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
				c.Pass(3 * time.Second)
				c.Submit(c.Nodes[0], peertest.Service("before", 0))
				_, id := createdJobs(c, c.Nodes[0], api.EventFilter{})
				c.Pass(time.Second)
				tt.fault(c)
				c.Pass(70 * time.Second) // nodes compare their clocks once a minute
				c.Submit(c.Nodes[2], peertest.Service("after", 0))
				c.Pass(time.Second)

				for _, f := range []api.EventFilter{{After: id, Follow: true}, {After: id, Limit: 10}} {
					got, _ := createdJobs(c, c.Nodes[1], f)
					want := []string{"before", "after"}
					if tt.wantReset {
						got, want = got[:min(1, len(got))], []string{"reset"}
					}
					if !slices.Equal(got, want) {
						t.Errorf("%+v: got %q, want %q", f, got, want)
					}
				}
			})
		})
	}
}

package requests_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// An update of the default pace is faster where the cluster has room, and never costs a task its overlap.
func TestClusterUpdateInGrowingBatches(t *testing.T) {
	for name, tt := range map[string]struct {
		nodes, cpusEach, maxPerNode int
		replicas                    int
		most                        int // instances at a time
		within                      time.Duration
	}{
		"enough room":       {nodes: 3, cpusEach: 8, replicas: 10, most: 15, within: time.Minute},
		"room for one more": {nodes: 3, cpusEach: 3, replicas: 8, most: 9, within: 3 * time.Minute},
		"room for two more": {nodes: 3, cpusEach: 4, replicas: 10, most: 12, within: 3 * time.Minute},
		"one spare node":    {nodes: 5, cpusEach: 8, maxPerNode: 1, replicas: 4, most: 5, within: 2 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			capacity := api.Resources{CPUs: api.CPUs(tt.cpusEach) * api.Core, Memory: 8 << 30}
			peertest.Test(t, peertest.Options{Nodes: tt.nodes, Capacity: capacity}, func(t *testing.T, c *peertest.Cluster) {
				c.Script(fake.Behaviour{StartTakes: time.Second})
				job := peertest.Service("web", tt.replicas)
				job.MaxPerNode = tt.maxPerNode
				c.Run(time.Minute, job)

				begun := c.Now()
				job.Env = map[string]string{"V": "2"}
				c.Put(c.Nodes[0], job, api.WriteOptions{})
				c.Within(tt.within, "all tasks were replaced", peertest.AllOf(c.StartsReach(begun, tt.replicas), c.Settled))

				if low, high, _ := c.Extremes("web", begun); low < tt.replicas || high > tt.most {
					t.Errorf("got %d to %d instances, want %d to %d", low, high, tt.replicas, tt.most)
				}
				c.WantStarts(begun, tt.replicas, "during the update")
			})
		})
	}
}

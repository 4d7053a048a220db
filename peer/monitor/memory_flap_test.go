package monitor_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

func TestClusterShortageComesAndGoes(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1, Capacity: oneGiB}, func(_ *testing.T, c *peertest.Cluster) {
		useMiB(c, map[string]api.Bytes{"hog": 950})
		for range 3 {
			c.Run(time.Minute, unsized("hog", 1, nil))
			c.Pass(5 * time.Minute)
			c.RemoveJob(c.Nodes[0], "hog")
			c.Pass(time.Minute)
		}
		c.Holds("the alert outlasts the third shortage", listOnly(c.Nodes, "memory_low node n0"))
	})
}

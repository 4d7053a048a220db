package monitor_test

import (
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

func TestClusterBidsCountLastingCPUUse(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2, Capacity: oneGiB}, func(t *testing.T, c *peertest.Cluster) {
		busy, idle := c.Nodes[0], c.Nodes[1]
		c.Play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{CPUs: map[string]api.CPUs{"hog": 4000}[s.Labels.Job]}
		})
		c.Run(time.Minute, unsized("idle", 8, idle))
		c.Pass(time.Minute)
		c.Run(time.Minute, unsized("hog", 1, busy))

		c.Pass(15 * time.Second)
		c.Run(time.Minute, unsized("early", 1, nil))
		c.Holds("a burst does not count", peertest.Running(1, "early", busy))

		c.Pass(time.Minute)
		c.Run(time.Minute, unsized("late", 1, nil))
		c.Holds("the idle node wins", peertest.Running(1, "late", idle))
		got := peertest.LastAuction(t, busy, "late.0").Bids[1].Terms[0].Note
		if want := "3.5 of 4 CPUs busy without a reservation"; !strings.Contains(got, want) {
			t.Errorf("the losing bid: got %q, want %q in it", got, want)
		}

		c.Run(time.Minute, unsized("pair", 2, nil))
		c.Holds("a service is still spread", peertest.Running(1, "pair", busy))

		c.Run(time.Minute, unsized("pinned", 1, busy)) // the use refuses no bid
	})
}

func TestClusterNodeSamplesBeforeItBids(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1, Capacity: oneGiB}, func(_ *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, unsized("idle", 4, nil))
		c.Pass(time.Minute)

		boaster := c.Add(api.Resources{CPUs: 4000, Memory: 64 << 30})
		boaster.Configure = func(cfg *peer.Config) {
			cfg.Proc = fstest.MapFS{"meminfo": {Data: []byte("MemTotal: 1048576 kB\nMemAvailable: 51200 kB\n")}}
		}
		boaster.Start()
		c.Within(time.Minute, "the new node is ready", peertest.Ready(c.Nodes))

		c.Run(time.Minute, unsized("new", 1, nil))
		c.Holds("the node that has the memory wins", peertest.Running(1, "new", c.Nodes[0]))
	})
}

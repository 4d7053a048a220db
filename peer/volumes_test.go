package peer_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// withVolume returns the job "db", whose one task writes to the named volume "data".
func withVolume() api.Job {
	j := peertest.Container("db", "db", 1)
	j.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
	return j
}

// The task of a dead agent ends with its lease, before a replica of its volume is promoted.
func TestClusterTaskEndsWithItsLease(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3, Volumes: true}, func(t *testing.T, c *peertest.Cluster) {
		j := withVolume()
		j.Copies = 2
		j.FailoverAfter = api.Duration(time.Minute)
		c.Run(time.Minute, j)
		c.Pass(time.Minute)
		primary := c.OwnerOf("db.0")
		c.Kill(primary)
		c.Within(3*time.Minute, "the task fails over", peertest.Running(1, "db", c.Live()...))
		c.Holds("the old instance has ended", peertest.Running(0, "db", primary))
	})
}

// A task whose volume was deleted from the engine does not start with an empty one, and says why.
func TestClusterTaskWaitsForALostVolume(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1, Volumes: true}, func(t *testing.T, c *peertest.Cluster) {
		n := c.Nodes[0]
		c.Run(time.Minute, withVolume())
		c.Pass(5 * time.Second)
		c.Crash(n)
		n.Wait()
		testkit.Must(t, n.Volumes.Prune("data"))
		n.Start()
		c.NoStarts(time.Minute, "without the volume")
		if got, want := c.Why(n, "db.0"), "volume data no longer exists"; !strings.Contains(got, want) {
			t.Errorf("got the reason %q, want one with %q", got, want)
		}
	})
}

package peer_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/testkit"
)

// A node tells the others about large changes of its free resources at most once a second, and
// about small ones at most every ten seconds. So a busy node does not flood the gossip.
func TestClusterTellsWhatIsFree(t *testing.T) {
	inCluster(t, 1, api.Resources{CPUs: 100_000, Memory: 100 << 30}, func(t *testing.T, c *cluster) {
		// The other node is too small for any task.
		busy, other := c.nodes[0], c.add(api.Resources{CPUs: 500, Memory: 8 << 30})
		other.start(false)
		c.settle(time.Minute, c.nodes...)
		free := func() api.CPUs {
			n, err := other.agent.Node(t.Context(), busy.name)
			testkit.Must(t, err)
			return n.Free.CPUs
		}
		c.submit(busy, service("a", 1))
		c.pass(20 * time.Second)
		c.submit(busy, service("b", 1))
		c.within(3*time.Second, "a small change is known, as it is the first in a long time", is(free, 98_000))
		c.submit(busy, service("c", 1))
		c.pass(6 * time.Second)
		if got := free(); got != 98_000 {
			t.Errorf("right after another small change %d is free, want still 98000", got)
		}
		c.within(8*time.Second, "a small change is known after ten seconds", is(free, 97_000))

		big := service("big", 0)
		big.Resources.CPUs = 6_000
		c.submit(busy, big)
		begun, last, told := c.now(), free(), 0
		for i := range 50 {
			if i%5 == 0 {
				c.scale(busy, "big", c.want["big"]+1)
			}
			c.pass(100 * time.Millisecond)
			if now := free(); now != last {
				last, told = now, told+1
			}
		}
		if took := time.Since(begun); told < 3 || told > int(took/time.Second)+1 {
			t.Errorf("ten large changes in %v were sent %d times, want at least 3 times, and at most once a second", took, told)
		}
		c.within(2*time.Second, "the last large change is known", is(free, 37_000))
	})
}

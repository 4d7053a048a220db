package peer_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/peer/peertest"
)

func TestManyMachinesLosePower(t *testing.T) {
	for _, tt := range []struct{ lost, of int }{{2, 3}, {4, 5}, {3, 6}, {6, 12}} {
		t.Run(fmt.Sprint(tt.lost, " of ", tt.of), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: tt.of, OwnOracle: true}, func(t *testing.T, c *peertest.Cluster) {
				c.Run(time.Minute, peertest.Service("web", tt.of))
				c.Pass(time.Minute)

				lost, left := c.Nodes[:tt.lost], c.Nodes[tt.lost:]
				c.Split(lost)
				c.Crash(lost...)
				began := time.Now()
				c.Within(12*time.Second, "all tasks run on the remaining nodes", c.Exactly(tt.of, left))
				t.Logf("repaired after %v", time.Since(began))
			})
		})
	}
}

func TestBriefOutageOfTheSwitchStartsNothing(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(_ *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, peertest.Service("web", 5))
		c.Pass(time.Minute)

		c.Split(c.Nodes[:1], c.Nodes[1:2], c.Nodes[2:3], c.Nodes[3:4])
		c.NoStarts(4500*time.Millisecond, "during the outage")
		c.Heal()
		c.NoStarts(time.Minute, "after the outage")
	})
}

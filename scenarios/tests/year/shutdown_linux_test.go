package year

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

// An agent has to exit although its peer never answers again. The power cuts hit both ends of a
// connection, after each message of its handshake.
func TestAgentExitsDuringAHandshake(t *testing.T) {
	onMachines(t, setup{machines: 2}, func(c *cluster) {
		c.startAll()
		c.nodes.Net.SetDelay(maxDelay, maxDelay)

		for after := maxDelay / 2; after < 8*maxDelay; after += maxDelay {
			for _, victim := range c.machines {
				from, to := c.named("m1").Agent.Host, c.named("m2").Agent.Host
				c.must(from.Network().ClosePeer(to.ID()))
				go func() {
					_ = p2p.Redial(c.t.Context(), from, peer.AddrInfo{ID: to.ID(), Addrs: to.Addrs()}) // the power cut makes it fail
				}()
				c.pass(after)

				began := time.Now()
				victim.crash()
				if got, want := time.Since(began), 30*time.Second; got > want {
					c.t.Errorf("%s into the dial: the agent of %s took %s to exit, want at most %s", after, victim, got, want)
				}

				victim.boot()
				c.await("all nodes are ready", time.Minute, c.allReady)
			}
		}
	})
}

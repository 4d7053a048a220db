package presence_test

import (
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
)

// A node hears that another is suspected, and stalls while that one refutes it. The other node's next stall is still no death.
func TestSimMissedRefutation(t *testing.T) {
	testkit.Long(t)
	inCluster(t, 1, 7, presence.ProfileLAN, func(t *testing.T, sim *memnet.Net, nodes []*memberNode) {
		victim, accuser := nodes[1], nodes[2]
		pass := func(d time.Duration) {
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
				if got := accuser.statusOf(victim.cfg.ID); got != "alive" {
					t.Errorf("got the status %s, want alive", got)
					return
				}
			}
		}
		stall := func(n *memberNode, d time.Duration) {
			sim.Partition([]string{n.name})
			pass(d)
			sim.Heal()
		}

		for range 20 {
			time.Sleep(30100 * time.Millisecond) // each round has another phase to Serf's timers
			stall(victim, 4*time.Second)
			accuser.BeLate(150 * time.Millisecond) // its timers cannot be stopped, so its ping has to outlast the stall
			stall(accuser, 3*time.Second)
			pass(3 * time.Second)
			stall(victim, 4*time.Second)
		}
	})
}

func TestSimVerdictBeforeTheLateTimer(t *testing.T) {
	inCluster(t, 1, 2, presence.ProfileFast, func(t *testing.T, _ *memnet.Net, nodes []*memberNode) {
		synctest.Wait()
		for _, pause := range []time.Duration{0, 3 * time.Second} {
			nodes[0].MissTimer(pause)
			if got, want := nodes[0].KeepsAlive(nodes[1].cfg.ID), pause > 0; got != want {
				t.Errorf("after a pause of %v: got a second ping: %t, want %t", pause, got, want)
			}
		}
	})
}

// A streamCounter counts the streams that Serf opens. In a healthy cluster, each is an exchange of state.
type streamCounter struct {
	memberlist.Transport
	streams atomic.Int32
}

func (c *streamCounter) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	c.streams.Add(1)
	return c.Transport.DialTimeout(addr, timeout)
}

func TestSimExchangesAfterPauses(t *testing.T) {
	inCluster(t, 1, 9, presence.ProfileLAN, func(t *testing.T, sim *memnet.Net, _ []*memberNode) {
		cfg := simConfig(t, sim, "pausing", presence.ProfileLAN, sim.Node("n00").Addr().String())
		counter := &streamCounter{Transport: cfg.Transport}
		cfg.Transport = counter
		node := startMember(t, cfg)
		defer node.stop(t)
		time.Sleep(10 * time.Second)

		for _, tt := range []struct {
			name   string
			pauses int
			length time.Duration
			want   int32
		}{
			{"a late timer", 1, 500 * time.Millisecond, 0},
			{"one pause", 1, 3 * time.Second, 2},
			{"a burst, and one delayed round for all further pauses", 20, 3 * time.Second, 6},
		} {
			counter.streams.Store(0)
			for range tt.pauses {
				synctest.Wait()
				node.WakeAfter(tt.length)
			}
			time.Sleep(10 * time.Second)

			// Serf itself exchanges its state twice a minute.
			if got := counter.streams.Load(); got != tt.want && got != tt.want+1 {
				t.Errorf("%s: got %d exchanges, want %d or one more", tt.name, got, tt.want)
			}
		}
	})
}

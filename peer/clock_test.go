package peer_test

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/exitae337/orchestergo/api"
)

// dated is the libp2p host of a node whose clock may be wrong. All nodes of a test share one
// virtual clock, so dated changes the time that its node sends to another by the difference between
// their clocks.
type dated struct {
	host.Host
	node *node
}

func (h *dated) SetStreamHandler(id protocol.ID, serve network.StreamHandler) {
	h.Host.SetStreamHandler(id, func(s network.Stream) {
		asker := api.NodeID(s.Conn().RemotePeer().String())
		serve(shifted{s, h.node.c.ahead(h.node.id) - h.node.c.ahead(asker)})
	})
}

// ahead returns how far the clock of a node is ahead.
func (c *cluster) ahead(id api.NodeID) time.Duration {
	by, _ := c.clocks.Load(id)
	d, _ := by.(time.Duration) // 0 if the clock is right
	return d
}

// shifted is a stream that changes the time in an answer which contains only a time.
type shifted struct {
	network.Stream
	by time.Duration
}

func (s shifted) Write(b []byte) (int, error) {
	if head, at, ok := bytes.Cut(b, []byte(`{"last":true,"time":`)); ok && len(head) == 1 {
		if ms, err := strconv.ParseInt(strings.TrimSuffix(string(at), "}"), 10, 64); err == nil {
			// The new time has as many digits as the old one.
			b = fmt.Appendf(slices.Clone(b[:len(b)-len(at)]), "%d}", ms+s.by.Milliseconds())
		}
	}
	return s.Stream.Write(b)
}

// clockIsOff waits until nodes report that their clock is off, or that it is not.
func (c *cluster) clockIsOff(limit time.Duration, off bool, nodes ...*node) {
	c.t.Helper()
	for _, n := range nodes {
		alarmed := func() bool { return strings.Contains(n.alarms(), "clock_off") }
		took := c.within(limit, n.name+" reports whether its clock is off", is(alarmed, off))
		c.t.Logf("%s reported it after %v", n.name, took)
	}
}

// A node whose clock is an hour off refuses to create jobs, and says why, because the creation time
// decides which of two jobs with one name is the newer. It does everything else, and no task moves.
func TestClusterClockOff(t *testing.T) {
	for name, ahead := range map[string]time.Duration{"ahead": time.Hour, "behind": -time.Hour} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 4, eightCPUs, func(t *testing.T, c *cluster) {
				// With these delays the nodes compare their clocks at different moments.
				c.net.SetDelay(20*time.Millisecond, 50*time.Millisecond)
				told := map[*node]*replay{}
				for _, n := range c.nodes {
					told[n] = c.replayOf(n)
				}
				wrong, right := c.nodes[0], c.nodes[1]
				c.submit(right, service("web", 4))
				c.settle(time.Minute, c.nodes...)

				c.clocks.Store(wrong.id, ahead)
				c.clockIsOff(90*time.Second, true, wrong)
				c.quiet(5*time.Minute, "while a clock is off")
				e := c.refused(api.ClockOff)(wrong.agent.Submit(t.Context(), service("new", 1), api.WriteOptions{}))
				if !strings.Contains(e.Detail, "1h0m0s off") || e.Hint == "" || e.RetryAfter == 0 {
					t.Errorf("the refusal is %+v, want it to say how far the clock is off, what to do and when to retry", e)
				}
				c.refused(api.ClockOff)(wrong.agent.Put(t.Context(), service("new", 1), api.WriteOptions{}))
				c.did(wrong.agent.Scale(t.Context(), "web", 5, api.WriteOptions{}))
				changed := service("web", 6)
				changed.Env = map[string]string{"V": "2"}
				c.put(wrong, changed, api.WriteOptions{})
				c.submit(right, service("new", 2))
				c.settle(2*time.Minute, c.nodes...)
				c.remove(wrong, "new")
				c.settle(time.Minute, c.nodes...)
				c.refused(api.ClockOff)(wrong.agent.Submit(t.Context(), service("new", 1), api.WriteOptions{}))

				c.clocks.Delete(wrong.id)
				c.clockIsOff(e.RetryAfter, false, wrong)
				c.submit(wrong, service("new", 3))
				c.settle(time.Minute, c.nodes...)
				for n, r := range told {
					off, over, want := r.has(api.EventAlarmClock), r.has(api.EventAlarmCleared), 0
					if n == wrong {
						want = 1
					}
					if len(off) != want || len(over) != want {
						t.Errorf("%s has the alarm events %q and %q, want %d of each", n.name, off, over, want)
					}
				}
			})
		})
	}
}

// If the clocks of two nodes differ, nobody can tell which one is wrong, so neither node creates
// jobs. A node that starts with a wrong clock notices that within seconds. A node that is left
// alone has no other clock to compare with, and creates jobs again.
func TestClusterClocksOfTwoDiffer(t *testing.T) {
	inCluster(t, 2, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(time.Minute, service("web", 2))
		c.clocks.Store(c.nodes[1].id, 61*time.Second)
		c.clockIsOff(90*time.Second, true, c.nodes...)
		for i, n := range c.nodes {
			c.refused(api.ClockOff)(n.agent.Submit(t.Context(), service("new", 1), api.WriteOptions{}))
			c.scale(n, "web", 3+i)
			c.settle(time.Minute, c.nodes...)
		}

		c.nodes[1].stop()
		c.clockIsOff(90*time.Second, false, c.nodes[0])
		c.nodes[1].start(false)
		c.clockIsOff(10*time.Second, true, c.nodes[1])
		c.clocks.Store(c.nodes[1].id, 59*time.Second)
		c.clockIsOff(90*time.Second, false, c.nodes...)
		c.run(time.Minute, service("new", 1))
	})
}

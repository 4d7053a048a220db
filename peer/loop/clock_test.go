package loop_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// clockIsOff waits until nodes report that their clock is off, or that it is not.
func clockIsOff(c *peertest.Cluster, limit time.Duration, off bool, nodes ...*peertest.Node) {
	c.T.Helper()
	for _, n := range nodes {
		alarmed := func() bool { return strings.Contains(n.Alarms(), "clock_off") }
		took := c.Within(limit, n.Name+" reports whether its clock is off", peertest.Is(alarmed, off))
		c.T.Logf("%s reported it after %v", n.Name, took)
	}
}

// A node whose clock is an hour off refuses to create jobs, and says why, because the creation time
// decides which of two jobs with one name is the newer. It does everything else, and no task moves.
func TestClusterClockOff(t *testing.T) {
	for name, ahead := range map[string]time.Duration{"ahead": time.Hour, "behind": -time.Hour} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
				// With these delays the nodes compare their clocks at different moments.
				c.Net.SetDelay(20*time.Millisecond, 50*time.Millisecond)
				told := map[*peertest.Node]*peertest.Replay{}
				for _, n := range c.Nodes {
					told[n] = c.ReplayOf(n)
				}
				wrong, right := c.Nodes[0], c.Nodes[1]
				c.Submit(right, peertest.Service("web", 4))
				c.Settle(time.Minute, c.Nodes...)

				wrong.SetClock(ahead)
				clockIsOff(c, 90*time.Second, true, wrong)
				c.Quiet(5*time.Minute, "while a clock is off")
				e := c.Refused(api.ClockOff)(wrong.Agent.Submit(t.Context(), peertest.Service("new", 1), api.WriteOptions{}))
				if !strings.Contains(e.Detail, "differs from the other nodes by 1h0m0s") || e.Hint == "" || e.RetryAfter == 0 {
					t.Errorf("the refusal is %+v, want it to say how far the clock is off, what to do and when to retry", e)
				}
				c.Refused(api.ClockOff)(wrong.Agent.Put(t.Context(), peertest.Service("new", 1), api.WriteOptions{}))
				c.Did(wrong.Agent.Scale(t.Context(), "web", 5, api.WriteOptions{}))
				changed := peertest.Service("web", 6)
				changed.Env = map[string]string{"V": "2"}
				c.Put(wrong, changed, api.WriteOptions{})
				c.Submit(right, peertest.Service("new", 2))
				c.Settle(2*time.Minute, c.Nodes...)
				c.RemoveJob(wrong, "new")
				c.Settle(time.Minute, c.Nodes...)
				c.Refused(api.ClockOff)(wrong.Agent.Submit(t.Context(), peertest.Service("new", 1), api.WriteOptions{}))

				wrong.SetClock(0)
				clockIsOff(c, e.RetryAfter, false, wrong)
				c.Submit(wrong, peertest.Service("new", 3))
				c.Settle(time.Minute, c.Nodes...)
				for n, r := range told {
					off, over, want := r.Has(api.EventAlarmClock), r.Has(api.EventAlarmCleared), 0
					if n == wrong {
						want = 1
					}
					if len(off) != want || len(over) != want {
						t.Errorf("%s has the alarm events %q and %q, want %d of each", n.Name, off, over, want)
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
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, peertest.Service("web", 2))
		c.Nodes[1].SetClock(61 * time.Second)
		clockIsOff(c, 90*time.Second, true, c.Nodes...)
		for i, n := range c.Nodes {
			c.Refused(api.ClockOff)(n.Agent.Submit(t.Context(), peertest.Service("new", 1), api.WriteOptions{}))
			c.Scale(n, "web", 3+i)
			c.Settle(time.Minute, c.Nodes...)
		}

		c.Nodes[1].Stop()
		clockIsOff(c, 90*time.Second, false, c.Nodes[0])
		c.Nodes[1].Start()
		clockIsOff(c, 10*time.Second, true, c.Nodes[1])
		c.Nodes[1].SetClock(59 * time.Second)
		clockIsOff(c, 90*time.Second, false, c.Nodes...)
		c.Run(time.Minute, peertest.Service("new", 1))
	})
}

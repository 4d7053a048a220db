package requests_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// A node dies while it handles a request, or right after it. When the client repeats the request at
// another node with the same key, there is still only one job.
func TestClusterKeyOnAnotherNode(t *testing.T) {
	for name, spread := range map[string]bool{"during the request": false, "after it": true} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
				asked, other := c.Nodes[1], c.Nodes[3]
				o := api.WriteOptions{Key: "a key"}
				agent, done := asked.Agent, make(chan error, 1)
				if !spread {
					c.Net.Partition([]string{asked.Name}) // so that nothing reaches the other nodes
				}
				go func() {
					_, err := agent.Submit(t.Context(), peertest.Service("web", 4), o)
					done <- err
				}()
				c.Kill(asked) // when everything that can be sent without waiting was sent
				w, err := other.Agent.Submit(t.Context(), peertest.Service("web", 4), o)
				if err != nil {
					t.Fatalf("the repeated request: %v", err)
				}
				t.Logf("first request: %v; repeated request: existed %v, on %d of %d disks", <-done, w.Existed, w.Disks, w.Wanted)
				if w.Existed != spread || !w.Durable() {
					t.Errorf("the repeated request: got %+v, want existed %v, on all disks", w, spread)
				}
				c.Want["web"], c.MayStartTwice = 4, true // the node may have died during an auction
				c.Net.Heal()
				c.Settle(30*time.Second, c.Rest(asked)...)
				asked.Start() // its disk may have the job too
				c.Settle(time.Minute, c.Nodes...)
				jobs, err := asked.Agent.Jobs(t.Context())
				if err != nil || len(jobs) != 1 {
					t.Errorf("got %d jobs, %v, want 1", len(jobs), err)
				}
			})
		})
	}
}

// A node that is cut off stores a job only on its own disk, and says so. Repeating the request
// after the partition copies the job to more disks.
func TestClusterKeyUntilItIsSpread(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		alone := c.Nodes[2]
		c.Split([]*peertest.Node{alone})
		time.Sleep(time.Minute)
		o := api.WriteOptions{Key: "k"}
		for range 2 {
			w, err := alone.Agent.Submit(t.Context(), peertest.Service("web", 1), o)
			if err != nil || w.Disks != 1 || w.Wanted != 3 || w.Durable() {
				t.Fatalf("during the partition: got %+v, %v, want 1 of 3 disks", w, err)
			}
		}
		c.Heal()
		c.Want["web"] = 1
		c.Settle(time.Minute, c.Nodes...)
		w, err := alone.Agent.Submit(t.Context(), peertest.Service("web", 1), o)
		if err != nil || !w.Existed || w.Disks != 3 {
			t.Errorf("after the partition: got %+v, %v, want 3 disks", w, err)
		}
	})
}

func TestClusterKeys(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		ctx, key := t.Context(), func(k string) api.WriteOptions { return api.WriteOptions{Key: k} }
		c.Run(10*time.Second, peertest.Service("web", 3))
		first := c.Put(c.Nodes[0], peertest.Service("web", 2), api.WriteOptions{Key: "p", IfMatch: "*"})
		c.Settle(10*time.Second, c.Nodes...)

		// A repeated request changes nothing, also on another node, after other changes, and when
		// its condition does not hold any more.
		begun := c.Now()
		c.Did(c.Nodes[1].Agent.Restart(ctx, "web", key("r")))
		c.Within(time.Minute, "the job was restarted", peertest.AllOf(c.StartsReach(begun, 2), c.Settled))
		again, err := c.Nodes[2].Agent.Restart(ctx, "web", key("r"))
		if err != nil || !again.Existed {
			t.Errorf("the repeated restart: got %+v, %v, want no change", again, err)
		}
		c.NoStarts(time.Minute, "after the repeated restart")
		w, err := c.Nodes[2].Agent.Put(ctx, peertest.Service("web", 2), api.WriteOptions{Key: "p", IfMatch: "1-00000000"})
		if err != nil || !w.Existed || w.Job.Generation != first.Job.Generation+1 {
			t.Errorf("the repeated put: got %+v, %v, want the job unchanged", w, err)
		}

		// A different request with the same key is refused.
		c.Refused(api.KeyReused)(c.Nodes[1].Agent.Put(ctx, peertest.Service("web", 7), key("p")))
		c.Refused(api.KeyReused)(c.Nodes[1].Agent.Scale(ctx, "web", 7, key("p")))
		c.Refused(api.KeyReused)(c.Nodes[1].Agent.Submit(ctx, peertest.Service("api", 1), key("p")))
		c.Refused(api.Invalid)(c.Nodes[1].Agent.Submit(ctx, peertest.Service("api", 1), key("new\nline")))

		// Keys are remembered after the job was removed.
		c.Did(c.Nodes[1].Agent.Remove(ctx, "web", key("x")))
		delete(c.Want, "web")
		c.Settle(time.Minute, c.Nodes...)
		gone := func(w api.Written, err error) {
			t.Helper()
			if err != nil || !w.Existed || w.Job.Status.State != api.JobRemoving {
				t.Errorf("a request repeated after the removal: got %+v, %v, want a removed job", w, err)
			}
		}
		gone(c.Nodes[2].Agent.Put(ctx, peertest.Service("web", 2), key("p")))
		gone(c.Nodes[2].Agent.Remove(ctx, "web", key("x")))
		c.Refused(api.JobNotFound)(c.Nodes[2].Agent.Remove(ctx, "web", key("another")))

		// Of many keys, only the last few are remembered.
		c.Submit(c.Nodes[0], peertest.Service("web", 1))
		for i := range 40 {
			c.Did(c.Nodes[i%3].Agent.Scale(ctx, "web", i%2, key(fmt.Sprint("s", i))))
			synctest.Wait()
		}
		c.Want["web"] = 1
		if w, err := c.Nodes[0].Agent.Scale(ctx, "web", 0, key("s30")); err != nil || !w.Existed || w.Job.Replicas != 1 {
			t.Errorf("an earlier scale request repeated: got %+v, %v, want no change", w, err)
		}
		c.Settle(time.Minute, c.Nodes...)
	})
}

package peer_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A node dies while it handles a request, or right after it. When the client repeats the request at
// another node with the same key, there is still only one job.
func TestClusterKeyOnAnotherNode(t *testing.T) {
	for name, spread := range map[string]bool{"during the request": false, "after it": true} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
				asked, other := c.nodes[1], c.nodes[3]
				o := api.WriteOptions{Key: "a key"}
				agent, done := asked.agent, make(chan error, 1)
				if !spread {
					c.net.Partition([]string{asked.name}) // so that nothing reaches the other nodes
				}
				go func() {
					_, err := agent.Submit(t.Context(), service("web", 4), o)
					done <- err
				}()
				c.kill(asked) // when everything that can be sent without waiting was sent
				w, err := other.agent.Submit(t.Context(), service("web", 4), o)
				if err != nil {
					t.Fatalf("the repeated request: %v", err)
				}
				t.Logf("first request: %v; repeated request: existed %v, on %d of %d disks", <-done, w.Existed, w.Disks, w.Wanted)
				if w.Existed != spread || !w.Durable() {
					t.Errorf("the repeated request: got %+v, want existed %v, on all disks", w, spread)
				}
				c.want["web"], c.twice = 4, true // the node may have died during an auction
				c.net.Heal()
				c.settle(30*time.Second, c.rest(asked)...)
				asked.start(false) // its disk may have the job too
				c.settle(time.Minute, c.nodes...)
				jobs, err := asked.agent.Jobs(t.Context())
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
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		alone := c.nodes[2]
		c.split([]*node{alone})
		time.Sleep(time.Minute)
		o := api.WriteOptions{Key: "k"}
		for range 2 {
			w, err := alone.agent.Submit(t.Context(), service("web", 1), o)
			if err != nil || w.Disks != 1 || w.Wanted != 3 || w.Durable() {
				t.Fatalf("during the partition: got %+v, %v, want 1 of 3 disks", w, err)
			}
		}
		c.heal()
		c.want["web"] = 1
		c.settle(time.Minute, c.nodes...)
		w, err := alone.agent.Submit(t.Context(), service("web", 1), o)
		if err != nil || !w.Existed || w.Disks != 3 {
			t.Errorf("after the partition: got %+v, %v, want 3 disks", w, err)
		}
	})
}

func TestClusterKeys(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		ctx, key := t.Context(), func(k string) api.WriteOptions { return api.WriteOptions{Key: k} }
		c.run(10*time.Second, service("web", 3))
		first := c.put(c.nodes[0], service("web", 2), api.WriteOptions{Key: "p", IfMatch: "*"})
		c.settle(10*time.Second, c.nodes...)

		// A repeated request changes nothing, also on another node, after other changes, and when
		// its condition does not hold any more.
		begun := c.now()
		c.did(c.nodes[1].agent.Restart(ctx, "web", key("r")))
		c.within(time.Minute, "the job was restarted", allOf(c.startsReach(begun, 2), c.settled))
		again, err := c.nodes[2].agent.Restart(ctx, "web", key("r"))
		if err != nil || !again.Existed {
			t.Errorf("the repeated restart: got %+v, %v, want no change", again, err)
		}
		c.noStarts(time.Minute, "after the repeated restart")
		w, err := c.nodes[2].agent.Put(ctx, service("web", 2), api.WriteOptions{Key: "p", IfMatch: "1-00000000"})
		if err != nil || !w.Existed || w.Job.Generation != first.Job.Generation+1 {
			t.Errorf("the repeated put: got %+v, %v, want the job unchanged", w, err)
		}

		// A different request with the same key is refused.
		c.refused(api.KeyReused)(c.nodes[1].agent.Put(ctx, service("web", 7), key("p")))
		c.refused(api.KeyReused)(c.nodes[1].agent.Scale(ctx, "web", 7, key("p")))
		c.refused(api.KeyReused)(c.nodes[1].agent.Submit(ctx, service("api", 1), key("p")))
		c.refused(api.Invalid)(c.nodes[1].agent.Submit(ctx, service("api", 1), key("new\nline")))

		// Keys are remembered after the job was removed.
		c.did(c.nodes[1].agent.Remove(ctx, "web", key("x")))
		delete(c.want, "web")
		c.settle(time.Minute, c.nodes...)
		gone := func(w api.Written, err error) {
			t.Helper()
			if err != nil || !w.Existed || w.Job.Status.State != api.JobRemoving {
				t.Errorf("a request repeated after the removal: got %+v, %v, want a removed job", w, err)
			}
		}
		gone(c.nodes[2].agent.Put(ctx, service("web", 2), key("p")))
		gone(c.nodes[2].agent.Remove(ctx, "web", key("x")))
		c.refused(api.JobNotFound)(c.nodes[2].agent.Remove(ctx, "web", key("another")))

		// Of many keys, only the last few are remembered.
		c.submit(c.nodes[0], service("web", 1))
		for i := range 40 {
			c.did(c.nodes[i%3].agent.Scale(ctx, "web", i%2, key(fmt.Sprint("s", i))))
			synctest.Wait()
		}
		c.want["web"] = 1
		if w, err := c.nodes[0].agent.Scale(ctx, "web", 0, key("s30")); err != nil || !w.Existed || w.Job.Replicas != 1 {
			t.Errorf("an earlier scale request repeated: got %+v, %v, want no change", w, err)
		}
		c.settle(time.Minute, c.nodes...)
	})
}

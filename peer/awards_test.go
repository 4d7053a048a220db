package peer_test

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding/auctions"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// awardedAway leaves the first node no room for tasks, and returns the name of a job that it coordinates. So all awards
// of that job cross the network.
func awardedAway(c *peertest.Cluster) (job string) {
	first := c.Nodes[0]
	first.Capacity.CPUs = 1
	c.Restart(first)
	c.Settle(time.Minute, c.Nodes...)
	c.Pass(10 * time.Second) // a node that has just started coordinates nothing
	return nameFor(c, first)
}

// atMostOnce returns a job with one task that runs at most once.
func atMostOnce(name string) api.Job {
	j := peertest.Batch(name, 1)
	j.Restart.Policy = "no"
	return j
}

// interceptFirstAward hands the first award in the cluster to f. It fails the test if another node gets a later one.
func interceptFirstAward(c *peertest.Cluster, f peertest.Interceptor) {
	var winner atomic.Pointer[peertest.Node]
	for _, n := range c.Nodes {
		n.Agent.Intercept(auctions.AwardProtocol, func(s network.Stream, serve network.StreamHandler) {
			if winner.CompareAndSwap(nil, n) {
				f(s, serve)
				return
			}
			if want := winner.Load(); n != want {
				c.T.Errorf("an award goes to %s, want only %s", n.Name, want.Name)
			}
			serve(s)
		})
	}
}

// startJob submits j to the first node, and waits until its one task runs.
func startJob(c *peertest.Cluster, j api.Job) {
	c.T.Helper()
	c.Put(c.Nodes[0], j, api.WriteOptions{})
	c.Within(15*time.Second, "the task runs", peertest.Running(1, j.Name, c.Nodes...))
}

// watchedStream calls beforeWrite before each write.
type watchedStream struct {
	network.Stream
	beforeWrite func()
}

func (s watchedStream) Write(b []byte) (int, error) {
	s.beforeWrite()
	return s.Stream.Write(b)
}

// A node can accept an award of a job that has reached it in no other way.
func TestClusterAwardBringsItsRecords(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		job := awardedAway(c)
		endSyncs(c)
		c.Intercept(replica.PushProtocol, peertest.Reset)
		startJob(c, peertest.Service(job, 1))
	})
}

// A node answers an award only when it would remember the slot after a crash.
func TestClusterAnswersAwardFromDisk(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		job := awardedAway(c)
		interceptFirstAward(c, func(s network.Stream, serve network.StreamHandler) {
			serve(watchedStream{s, func() { wantOnDisk(t, "a/"+job, c.Nodes[1]) }})
		})
		startJob(c, peertest.Service(job, 1))
	})
}

// The award of a task that runs at most once is on three disks before it is sent, or on two of three.
func TestClusterNotesAwardBeforeItIsSent(t *testing.T) {
	t.Parallel()
	for nodes, want := range map[int]int{3: 2, 4: 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: nodes}, func(t *testing.T, c *peertest.Cluster) {
				job := awardedAway(c)
				lacksNote := func(n *peertest.Node) bool { return !isOnDisk(t, "a/"+job, n) }
				interceptFirstAward(c, func(s network.Stream, serve network.StreamHandler) {
					if got := len(slices.DeleteFunc(slices.Clone(c.Nodes), lacksNote)); got < want {
						t.Errorf("got the note on %d disks, want at least %d", got, want)
					}
					serve(s)
				})
				startJob(c, atMostOnce(job))
			})
		})
	}
}

// A task that runs at most once starts only when the record that says so is on disk.
func TestClusterNotesStartBeforeItStarts(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1}, func(t *testing.T, c *peertest.Cluster) {
		table := c.Nodes[0].Agent.State().Table
		c.Play(func(runtime.Spec) fake.Behaviour {
			if table.Unwritten("a/import") {
				t.Error("the task starts before its record is on disk")
			}
			return fake.Behaviour{}
		})
		startJob(c, atMostOnce("import"))
	})
}

// A node that is slow but alive keeps its award.
func TestClusterWaitsForASlowAnswer(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		job := awardedAway(c)
		interceptFirstAward(c, func(s network.Stream, serve network.StreamHandler) {
			time.Sleep(3 * time.Second)
			serve(s)
		})
		startJob(c, peertest.Service(job, 1))
	})
}

// A node that has not answered may have accepted, so a task that must not run twice goes to no other.
func TestClusterRepeatsAnUnansweredAward(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		job := awardedAway(c)
		interceptFirstAward(c, peertest.Reset)
		startJob(c, peertest.Batch(job, 1))
	})
}

// The epoch of an award without an answer may be in use, so the next auction takes a higher one.
func TestClusterSkipsAnUnansweredEpoch(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		job := awardedAway(c)
		interceptFirstAward(c, peertest.Reset)
		startJob(c, peertest.Service(job, 1))
		if got := c.Nodes[1].Containers()[0].Labels.Epoch; got != 2 {
			t.Errorf("got the epoch %d, want 2", got)
		}
	})
}

// A job that is removed while nodes bid is not awarded, since the award would spread its record.
func TestClusterAwardsNoRemovedJob(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		job := awardedAway(c)
		called, removed := make(chan struct{}), make(chan struct{})
		noteCall := sync.OnceFunc(func() { close(called) })
		c.Intercept(auctions.BidProtocol, func(s network.Stream, serve network.StreamHandler) {
			serve(watchedStream{s, func() {
				noteCall()
				<-removed
			}})
		})
		interceptFirstAward(c, func(s network.Stream, serve network.StreamHandler) {
			t.Error("the removed job is awarded")
			serve(s)
		})
		c.Submit(c.Nodes[0], peertest.Service(job, 1))
		select {
		case <-called:
		case <-time.After(time.Minute):
			t.Error("no node is asked for a bid")
		}
		c.RemoveJob(c.Nodes[0], job)
		close(removed)
		c.NoStarts(5*time.Second, "after the removal")
	})
}

// A batch task leaves a node that drains, although the coordinator reaches that node only through another.
func TestClusterRelaysARelease(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		job := awardedAway(c)
		c.Script(fake.Behaviour{})
		startJob(c, peertest.Batch(job, 1))
		owner := c.Pick(func(n *peertest.Node) bool { return peertest.Runs(job, n) == 1 })
		coordinator := c.Nodes[0].Agent.Host.ID()
		owner.Agent.Intercept("/orch/data/1", func(s network.Stream, serve network.StreamHandler) {
			if s.Conn().RemotePeer() == coordinator {
				_ = s.Reset()
				return
			}
			serve(s)
		})
		c.Did(owner.Agent.DrainNode(t.Context(), owner.Name, api.Draining{}))
		c.Within(10*time.Second, "the task moves", peertest.Running(1, job, c.Rest(owner)...))
	})
}

// No node steps in for a coordinator that answers, however long a slot stays unserved.
func TestClusterLeavesAJobToItsCoordinator(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		j := peertest.Service(awardedAway(c), 3)
		j.Resources = peertest.EightCPUs
		c.Submit(c.Nodes[0], j)
		c.Pass(time.Minute)
		if got := c.Auctions(); len(got) != j.Replicas {
			t.Errorf("got the last auctions %q, want only the coordinator's, one for each slot", got)
		}
		c.Holds("one task finds no room", peertest.Running(2, j.Name, c.Nodes...))
	})
}

// Each zone gets half of the tasks, although one has twice as many nodes.
func TestClusterSpreadsOverZones(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		for i, zone := range []string{"us", "eu", "eu"} {
			c.Nodes[i].Labels = map[string]string{"zone": zone}
		}
		c.Restart(c.Nodes...)
		c.Settle(time.Minute, c.Nodes...)
		c.Pass(10 * time.Second)
		j := peertest.Service("web", 6)
		j.SpreadOver = "zone"
		c.Run(time.Minute, j)
		c.Holds("the zone with one node has half", peertest.Running(3, "web", c.Nodes[0]))
	})
}

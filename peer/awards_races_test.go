package peer_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/bidding/auctions"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// A task starts once, although its winner does not confirm it in time.
func TestClusterStartsOnceDespiteASlowWinner(t *testing.T) {
	t.Parallel()
	const late = bidding.AwardTimeout + 2*time.Second
	for name, disturb := range map[string]peertest.Interceptor{
		"the award is late": func(s network.Stream, serve network.StreamHandler) {
			time.Sleep(late)
			serve(s)
		},
		"the response is late": func(s network.Stream, serve network.StreamHandler) {
			serve(watchedStream{s, sync.OnceFunc(func() { time.Sleep(late) })})
		},
		"the stream breaks after a second": func(s network.Stream, serve network.StreamHandler) {
			serve(watchedStream{s, func() { time.Sleep(time.Second); _ = s.Reset() }})
		},
	} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
				job := awardedAway(c)
				var disturbed atomic.Bool
				c.Intercept(auctions.AwardProtocol, func(s network.Stream, serve network.StreamHandler) {
					if disturbed.Swap(true) {
						serve(s)
					} else {
						disturb(s, serve)
					}
				})

				began := c.Now()
				c.Put(c.Nodes[0], peertest.Service(job, 1), api.WriteOptions{})
				c.Pass(2 * late)
				c.WantStarts(began, 1, name)
			})
		})
	}
}

// An update whose winner responds late replaces the task once.
func TestClusterUpdatesOnceDespiteASlowWinner(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		job := peertest.Service(awardedAway(c), 1)
		job.Update.Order = api.StartFirst // so that the first award is accepted
		startJob(c, job)
		c.Pass(time.Second)
		interceptFirstAward(c, func(s network.Stream, serve network.StreamHandler) {
			serve(watchedStream{s, sync.OnceFunc(func() { time.Sleep(bidding.AwardTimeout + time.Second) })})
		})

		began := c.Now()
		job.Command = []string{"run", "newer"}
		c.Put(c.Nodes[0], job, api.WriteOptions{})
		c.Pass(2 * bidding.AwardTimeout)
		c.WantStarts(began, 1, "the update")
		c.Holds("only the new task runs", c.Settled)
	})
}

// The auctions of a repair all get the same bids, in which one node leads by a single task.
func TestClusterSpreadsARepair(t *testing.T) {
	const nodes, services, wantAtMost = 11, 21, 6
	options := peertest.Options{Nodes: nodes, Capacity: api.Resources{CPUs: 4 * api.Core, Memory: 4 << 30}, Silent: true}
	peertest.Test(t, options, func(t *testing.T, c *peertest.Cluster) {
		c.Pass(10 * time.Second)
		var jobs []api.Job
		for i := range services {
			job := peertest.Service(fmt.Sprint("web", i), nodes)
			job.Resources = api.NewJob().Resources
			jobs = append(jobs, job)
		}
		jobs[0].Replicas--
		c.Run(time.Minute, jobs...)

		before := map[*peertest.Node]int{}
		for _, n := range c.Nodes {
			before[n] = len(n.Containers())
		}

		// With a delay, all bids are made before the first award arrives.
		c.Net.SetDelay(20*time.Millisecond, 25*time.Millisecond)
		c.Crash(c.Pick(func(n *peertest.Node) bool { return before[n] == services }))
		c.Settle(time.Minute, c.Live()...)

		most := 0
		for _, n := range c.Live() {
			most = max(most, len(n.Containers())-before[n])
		}
		t.Logf("most repaired tasks on one node: %d", most)
		if most > wantAtMost {
			t.Errorf("got %d of %d repaired tasks on one node, want at most %d", most, services, wantAtMost)
		}
	})
}

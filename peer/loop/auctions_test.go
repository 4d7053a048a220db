package loop_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// Twenty jobs are submitted to all nodes at once, but there is room for only twelve. Exactly twelve
// run, and no node gets more than it has room for. The others say why they wait, and start when
// jobs are removed.
func TestClusterOvercommit(t *testing.T) {
	options := peertest.Options{Nodes: 5, Capacity: api.Resources{CPUs: 3000, Memory: 8 << 30}}
	peertest.Test(t, options, func(t *testing.T, c *peertest.Cluster) {
		c.Nodes[4].Stop() // the other four have room for three tasks each
		c.Settle(2*time.Minute, c.Nodes[:4]...)
		nodes := c.Nodes[:4]
		var submits sync.WaitGroup
		for i := range 20 {
			submits.Go(func() {
				if _, err := nodes[i%4].Agent.Submit(t.Context(), peertest.Service(fmt.Sprintf("job%02d", i), 1),
					api.WriteOptions{}); err != nil {
					t.Error(err)
				}
			})
		}
		submits.Wait()
		c.Within(30*time.Second, "twelve tasks run", c.Exactly(12, nodes))
		time.Sleep(2 * time.Minute)
		c.Holds("twelve tasks still run", c.Exactly(12, nodes))
		tasks, err := nodes[1].Agent.Tasks(t.Context(), api.TaskFilter{State: api.Pending})
		if err != nil || len(tasks) != 8 {
			t.Fatalf("%d tasks are pending, %v; want 8", len(tasks), err)
		}
		for _, task := range tasks {
			if task.Reason == "" || task.Auction == "" {
				t.Errorf("%s is pending with the reason %q and the auction %q, want both", task.ID, task.Reason, task.Auction)
			}
			if sheet, err := nodes[2].Agent.Auction(t.Context(), task.ID, 0); err != nil || len(sheet.Bids) != 4 {
				t.Errorf("the sheet of %s: %d bids, %v; want 4", task.ID, len(sheet.Bids), err)
			}
		}
		for i, n := range nodes[:3] {
			gone := n.Containers()[0].Labels.Job
			c.Did(nodes[i+1].Agent.Remove(t.Context(), gone, api.WriteOptions{}))
		}
		started := func() int { return len(c.Starts(time.Time{})) }
		took := c.Within(15*time.Second, "three waiting jobs start", peertest.AllOf(c.Exactly(12, nodes), peertest.Is(started, 15)))
		t.Logf("three waiting jobs run %v after three others were removed", took)
		c.NoStarts(10*time.Minute, "while all nodes are full")
	})
}

// A task that waits for room starts soon after a new node joins.
func TestClusterJoinMakesRoom(t *testing.T) {
	options := peertest.Options{Nodes: 5, Capacity: api.Resources{CPUs: 1000, Memory: 8 << 30}}
	peertest.Test(t, options, func(t *testing.T, c *peertest.Cluster) {
		c.Submit(c.Nodes[0], peertest.Service("web", 6))
		c.Within(30*time.Second, "five tasks run", c.Exactly(5, c.Nodes))
		time.Sleep(10 * time.Minute) // longer than the longest pause between two attempts
		c.Holds("five tasks still run", c.Exactly(5, c.Nodes))
		sixth := c.Add(api.Resources{CPUs: 2000, Memory: 8 << 30})
		sixth.Start()
		took := c.Settle(15*time.Second, c.Nodes...)
		t.Logf("all tasks run %v after the node joined", took)
		if peertest.Runs("web", sixth) != 1 {
			t.Errorf("the new node runs %d tasks, want 1", peertest.Runs("web", sixth))
		}
	})
}

// A cluster can start with one node, which works alone. Nodes that join later get tasks too, and
// replace the first node when it dies.
func TestClusterGrowsFromOne(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 3))
		for range 2 {
			c.Add(peertest.EightCPUs).Start()
			c.Settle(30*time.Second, c.Nodes...)
		}
		c.NoStarts(30*time.Second, "after two nodes joined") // replicas spread only after a minute
		c.Submit(c.Nodes[2], peertest.Service("api", 3))
		c.Settle(10*time.Second, c.Nodes...)
		c.Crash(c.Nodes[0], c.Nodes[1])
		c.Settle(time.Minute, c.Nodes[2])
	})
}

// While nothing changes, the cluster starts no task, holds no auction and writes nothing.
func TestClusterQuietHour(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		for i := range 10 {
			c.Submit(c.Nodes[i%5], peertest.Service(fmt.Sprintf("job%d", i), i%4))
		}
		c.Settle(30*time.Second, c.Nodes...)
		time.Sleep(20 * time.Second)
		if got := c.Auctions(); len(got) < 13 {
			t.Errorf("the last auctions are %v, want one for each of 13 tasks", got)
		}
		begun := c.Now()
		c.Quiet(time.Hour, "in an hour without changes")
		c.WantStarts(begun, 0, "although the replicas were apart") // Quiet allows moves
		c.Settle(time.Second, c.Nodes...)
	})
}

// The others see a node fill up and empty again at once, in the table. It gossips nothing for that.
func TestClusterSeesWhatIsFree(t *testing.T) {
	options := peertest.Options{Nodes: 1, Capacity: api.Resources{CPUs: 100_000, Memory: 100 << 30}}
	peertest.Test(t, options, func(t *testing.T, c *peertest.Cluster) {
		// The other node is too small for any task.
		busy, other := c.Nodes[0], c.Add(api.Resources{CPUs: 500, Memory: 8 << 30})
		other.Start()
		c.Settle(time.Minute, c.Nodes...)
		c.Pass(10 * time.Second)
		free := func() api.CPUs {
			n, err := other.Agent.Node(t.Context(), busy.Name)
			testkit.Must(t, err)
			return n.Free.CPUs
		}
		gossiped := func() uint64 { return other.Agent.State().Membership.Newest()[string(busy.Agent.ID)].Revision }
		before := gossiped()

		c.Submit(busy, peertest.Service("small", 1))
		c.Within(time.Second, "a small change is known", peertest.Is(free, 99_000))
		big := peertest.Service("big", 10)
		big.Resources.CPUs = 6_000
		c.Submit(busy, big)
		c.Within(time.Second, "a large change is known", peertest.Is(free, 39_000))
		c.Pass(time.Minute)
		if got := gossiped(); got != before {
			t.Errorf("the tags of the busy node have changed: revision %d, want still %d", got, before)
		}
		c.Scale(busy, "big", 2)
		c.Within(3*time.Second, "room that is freed is known", peertest.Is(free, 87_000))
	})
}

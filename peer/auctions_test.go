package peer_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Twenty jobs are submitted to all nodes at once, but there is room for only twelve. Exactly twelve
// run, and no node gets more than it has room for. The others say why they wait, and start when
// jobs are removed.
func TestClusterOvercommit(t *testing.T) {
	inCluster(t, 5, api.Resources{CPUs: 3000, Memory: 8 << 30}, func(t *testing.T, c *cluster) {
		c.nodes[4].stop() // the other four have room for three tasks each
		c.settle(2*time.Minute, c.nodes[:4]...)
		nodes := c.nodes[:4]
		var submits sync.WaitGroup
		for i := range 20 {
			submits.Go(func() {
				if _, err := nodes[i%4].agent.Submit(t.Context(), service(fmt.Sprintf("job%02d", i), 1), api.WriteOptions{}); err != nil {
					t.Error(err)
				}
			})
		}
		submits.Wait()
		c.within(30*time.Second, "twelve tasks run", c.exactly(12, nodes))
		time.Sleep(2 * time.Minute)
		c.holds("twelve tasks still run", c.exactly(12, nodes))
		tasks, err := nodes[1].agent.Tasks(t.Context(), api.TaskFilter{State: api.Pending})
		if err != nil || len(tasks) != 8 {
			t.Fatalf("%d tasks are pending, %v; want 8", len(tasks), err)
		}
		for _, task := range tasks {
			if task.Reason == "" || task.Auction == "" {
				t.Errorf("%s is pending with the reason %q and the auction %q, want both", task.ID, task.Reason, task.Auction)
			}
			if sheet, err := nodes[2].agent.Auction(t.Context(), task.ID, 0); err != nil || len(sheet.Bids) != 4 {
				t.Errorf("the sheet of %s: %d bids, %v; want 4", task.ID, len(sheet.Bids), err)
			}
		}
		for i, n := range nodes[:3] {
			gone := n.containers()[0].Labels.Job
			c.did(nodes[i+1].agent.Remove(t.Context(), gone, api.WriteOptions{}))
		}
		started := func() int { return len(c.starts(time.Time{})) }
		took := c.within(15*time.Second, "three waiting jobs start", allOf(c.exactly(12, nodes), is(started, 15)))
		t.Logf("three waiting jobs run %v after three others were removed", took)
		c.noStarts(10*time.Minute, "while all nodes are full")
	})
}

// A task that waits for room starts soon after a new node joins.
func TestClusterJoinMakesRoom(t *testing.T) {
	inCluster(t, 5, api.Resources{CPUs: 1000, Memory: 8 << 30}, func(t *testing.T, c *cluster) {
		c.submit(c.nodes[0], service("web", 6))
		c.within(30*time.Second, "five tasks run", c.exactly(5, c.nodes))
		time.Sleep(10 * time.Minute) // longer than the longest pause between two attempts
		c.holds("five tasks still run", c.exactly(5, c.nodes))
		sixth := c.add(api.Resources{CPUs: 2000, Memory: 8 << 30})
		sixth.start(false)
		took := c.settle(15*time.Second, c.nodes...)
		t.Logf("all tasks run %v after the node joined", took)
		if runs("web", sixth) != 1 {
			t.Errorf("the new node runs %d tasks, want 1", runs("web", sixth))
		}
	})
}

// A cluster can start with one node, which works alone. Nodes that join later get tasks too, and
// replace the first node when it dies.
func TestClusterGrowsFromOne(t *testing.T) {
	inCluster(t, 1, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(10*time.Second, service("web", 3))
		for range 2 {
			c.add(eightCPUs).start(false)
			c.settle(30*time.Second, c.nodes...)
		}
		c.noStarts(time.Minute, "after two nodes joined")
		c.submit(c.nodes[2], service("api", 3))
		c.settle(10*time.Second, c.nodes...)
		c.crash(c.nodes[0], c.nodes[1])
		c.settle(time.Minute, c.nodes[2])
	})
}

// While nothing changes, the cluster starts no task, holds no auction and writes nothing.
func TestClusterQuietHour(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		for i := range 10 {
			c.submit(c.nodes[i%5], service(fmt.Sprintf("job%d", i), i%4))
		}
		c.settle(30*time.Second, c.nodes...)
		time.Sleep(20 * time.Second)
		if got := c.auctions(); len(got) < 13 {
			t.Errorf("the last auctions are %v, want one for each of 13 tasks", got)
		}
		c.quiet(time.Hour, "in an hour without changes")
		c.settle(time.Second, c.nodes...)
	})
}

// auctions returns the ids of the last auction that each live node held for each slot.
func (c *cluster) auctions() []string {
	live := c.live()
	tasks, err := live[0].agent.Tasks(c.t.Context(), api.TaskFilter{})
	testkit.Must(c.t, err)
	var out []string
	for _, n := range live {
		for _, t := range tasks {
			if id := n.agent.LastAuction(record.SlotKey{Job: t.Job, Incarnation: t.Life, Slot: t.Index}); id != "" {
				out = append(out, id)
			}
		}
	}
	return out
}

// The others see a node fill up and empty again at once, in the table. It gossips nothing for that.
func TestClusterSeesWhatIsFree(t *testing.T) {
	inCluster(t, 1, api.Resources{CPUs: 100_000, Memory: 100 << 30}, func(t *testing.T, c *cluster) {
		// The other node is too small for any task.
		busy, other := c.nodes[0], c.add(api.Resources{CPUs: 500, Memory: 8 << 30})
		other.start(false)
		c.settle(time.Minute, c.nodes...)
		c.pass(10 * time.Second)
		free := func() api.CPUs {
			n, err := other.agent.Node(t.Context(), busy.name)
			testkit.Must(t, err)
			return n.Free.CPUs
		}
		gossiped := func() uint64 { return other.agent.State().Membership.Newest()[string(busy.agent.ID)].Revision }
		before := gossiped()

		c.submit(busy, service("small", 1))
		c.within(time.Second, "a small change is known", is(free, 99_000))
		big := service("big", 10)
		big.Resources.CPUs = 6_000
		c.submit(busy, big)
		c.within(time.Second, "a large change is known", is(free, 39_000))
		c.pass(time.Minute)
		if got := gossiped(); got != before {
			t.Errorf("the tags of the busy node have changed: revision %d, want still %d", got, before)
		}
		c.scale(busy, "big", 2)
		c.within(3*time.Second, "room that is freed is known", is(free, 87_000))
	})
}

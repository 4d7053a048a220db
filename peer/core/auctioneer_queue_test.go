package core_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// enqueue creates a batch job of one task, a millisecond after the previous one.
func enqueue(f *nodetest.Fleet, name string, cpus api.CPUs, priority int) api.Job {
	spec := api.NewJob()
	spec.Name = name
	spec.Driver = "fake"
	spec.Type = api.BatchJob
	spec.Resources.CPUs = cpus
	spec.Priority = priority

	f.Now = f.Now.Add(time.Millisecond)
	nodetest.Create(f.T, f.Core, f.Replica, spec, f.Now)
	return spec
}

// emptyNode returns a cluster of one node that runs nothing.
func emptyNode(t *testing.T) *nodetest.Fleet {
	f := nodetest.NewFleet(t, 1, 0, 0)
	f.Nodes[0].Tags = maps.Clone(f.Nodes[0].Tags)
	f.Nodes[0].Tags[world.TagFree] = f.Nodes[0].Tags[world.TagCapacity]
	return f
}

// A node holds only a few auctions at once, so their order decides who waits.
func TestAuctionsFollowTheQueue(t *testing.T) {
	f := emptyNode(t)
	want := []string{"urgent", "web"} // every fleet has the service web
	for i := 9; i > 0; i-- {
		want = append(want, enqueue(f, fmt.Sprint("batch-", i), 100, 0).Name)
	}
	enqueue(f, "urgent", 100, 5)

	var got []string
	for _, a := range nodetest.Tick(f.Core, f.Now.Add(time.Second)) {
		if auction, ok := a.(action.Auction); ok {
			got = append(got, auction.Job)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the auctions %v, want them in the order %v", got, want)
	}
}

// No auction is held here, as if the coordinator of the head were absent.
func TestWaiterThatLeavesCapacityUnusedIsSkipped(t *testing.T) {
	f := emptyNode(t)
	enqueue(f, "head", 7000, 0)
	next := enqueue(f, "next", 7000, 0)
	bidsAfter := func(seconds int) bool {
		for range seconds {
			f.Now = f.Now.Add(time.Second)
			nodetest.Tick(f.Core, f.Now)
		}
		call := bidding.Call{Wire: wire.MaxVersion, Job: next, Incarnation: f.Table.Job("next").Incarnation(), Slots: []int{0}}
		return len(f.Bidder.Bid("other", call, core.LocalFacts{}, f.Now).Scores) > 0
	}

	if bidsAfter(25) {
		t.Error("the node bids for the second job after 25 s, want it to keep its capacity for the first")
	}
	if !bidsAfter(10) {
		t.Error("got no bid for the second job after 35 s, want one")
	}
}

// The award of a task that runs at most once is recorded on other nodes before its node accepts it.
func TestRecordedAwardKeepsItsCapacity(t *testing.T) {
	f := emptyNode(t)
	enqueue(f, "once", 7000, 0)
	enqueue(f, "next", 7000, 0)
	j, node := f.Table.Job("once"), f.Nodes[0].ID
	note := record.Assignment{
		State: record.Awarded, Hash: j.Hash, Key: j.Slot(0), Stamp: gossip.Stamp{Major: 1, Mid: node, Writer: node + ".b1"},
	}
	nodetest.Learn(t, f.Core, f.Replica, &note, f.Now)

	for after, want := range map[time.Duration]bool{time.Second: true, capacity.UnusedLimit: false} {
		if got := capacity.Queueing(f.World(f.Now.Add(after))).Queue([]string{"next"}).Blocks("next"); got != want {
			t.Errorf("%v after the award, the next job has to wait: got %t, want %t", after, got, want)
		}
	}
}

// Two services are down, and each of two nodes has capacity for one task. The queue seats the rival
// on the other node, until a call shows that the previous auction has filled that node.
func TestBidCountsTasksThatOnlyTheCallShows(t *testing.T) {
	const rival = "b" // the name decides the seat

	f := nodetest.NewFleet(t, 2, 0, 0)
	spec := api.NewJob()
	spec.Driver = "fake"
	spec.Replicas = 2
	spec.Resources.CPUs = 7000
	for _, name := range []string{rival, "shop"} {
		spec.Name = name
		nodetest.Create(t, f.Core, f.Replica, spec, f.Now)
	}
	nodetest.Tick(f.Core, f.Now)

	call := bidding.Call{Wire: wire.MaxVersion, Job: spec, Incarnation: f.Table.Job("shop").Incarnation(), Slots: []int{1}}
	for placed, want := range []int{1, 0} {
		call.Siblings = map[api.NodeID]int{api.NodeID(f.Nodes[1].ID): placed}
		if got := len(f.Bidder.Bid("other", call, core.LocalFacts{}, f.Now).Scores); got != want {
			t.Errorf("with %d tasks on the other node: got %d offers, want %d", placed, got, want)
		}
	}
}

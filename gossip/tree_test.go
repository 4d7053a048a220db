package gossip_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/gossip"
)

// none is the ID of no node.
const none = -1

// cluster is a tree with what it was made from.
type cluster struct {
	gossip.Tree[int]
	nodes  []int
	leaves map[int]bool // the nodes that do not forward
}

// newCluster returns n nodes in random order, of which the given number do not forward.
func newCluster(rng *rand.Rand, n, leaves int) cluster {
	c := cluster{nodes: rng.Perm(n), leaves: map[int]bool{}}
	for _, id := range rng.Perm(n)[:leaves] {
		c.leaves[id] = true
	}
	c.Tree = gossip.NewTree(c.nodes, func(id int) bool { return !c.leaves[id] })
	return c
}

// eachCluster calls f with clusters of the sizes at which a level of the tree fills up, and of random ones, with and without leaves.
func eachCluster(f func(c cluster, rng *rand.Rand)) {
	rng := rand.New(rand.NewPCG(1, 2))
	sizes := []int{1, 2, 11, 12, 111, 112, 1111}
	for range 20 {
		sizes = append(sizes, 1+rng.IntN(200))
	}
	for _, n := range sizes {
		for _, leaves := range []int{0, rng.IntN(n), n - 1} {
			f(newCluster(rng, n, leaves), rng)
		}
	}
}

// forwarders returns some nodes that forward: the root, the last, and up to 20 random ones.
func (c cluster) forwarders() []int {
	ids := slices.DeleteFunc(slices.Clone(c.nodes), func(id int) bool { return c.leaves[id] })
	return append(ids[:min(20, len(ids)):min(20, len(ids))], slices.Min(ids), slices.Max(ids))
}

// spread has each node send a record to its targets when it first gets it. The node down gets and sends nothing. spread returns how
// often each node got the record, and the most hops that it took to one.
func (c cluster) spread(writer, down int) (copies map[int]int, hops int) {
	type push struct{ from, to, hops int }
	copies = map[int]int{}
	for queue := []push{{none, writer, 0}}; len(queue) > 0; queue = queue[1:] {
		p := queue[0]
		copies[p.to]++
		if copies[p.to] > 1 || p.to == down {
			continue
		}
		hops = max(hops, p.hops)
		for _, id := range c.Targets(p.to, p.from, func(id int) bool { return id != down }) {
			queue = append(queue, push{p.to, id, p.hops + 1})
		}
	}
	return copies, hops
}

func TestReachesEachNodeOnce(t *testing.T) {
	eachCluster(func(c cluster, _ *rand.Rand) {
		for _, writer := range c.forwarders() {
			copies, _ := c.spread(writer, none)
			for _, id := range c.nodes {
				if got := copies[id]; got != 1 {
					t.Fatalf("%d nodes, %d leaves, writer %d: node %d got %d copies, want 1", len(c.nodes), len(c.leaves), writer, id, got)
				}
			}
		}
	})
}

func TestBypassesUnreachableNode(t *testing.T) {
	eachCluster(func(c cluster, rng *rand.Rand) {
		writers := c.forwarders()
		for _, down := range slices.Concat(writers, c.nodes[:1]) {
			writer := writers[rng.IntN(len(writers))]
			if writer == down {
				continue
			}
			copies, _ := c.spread(writer, down)
			for _, id := range c.nodes {
				if id != down && copies[id] == 0 {
					t.Fatalf("%d nodes, %d leaves, writer %d, node %d down: node %d got no copy, want one",
						len(c.nodes), len(c.leaves), writer, down, id)
				}
			}
		}
	})
}

// A node has a parent, Degree children that forward, and an even share of the leaves at most. A leaf sends nothing.
func TestDegreeIsBounded(t *testing.T) {
	eachCluster(func(c cluster, _ *rand.Rand) {
		forwarders := len(c.nodes) - len(c.leaves)
		for _, id := range c.nodes {
			want := 1 + gossip.TreeDegree + (len(c.leaves)+forwarders-1)/forwarders
			if c.leaves[id] {
				want = 0
			}
			if got := len(c.Targets(id, none, func(int) bool { return true })); got > want {
				t.Fatalf("%d nodes, %d leaves: node %d has %d targets, want at most %d", len(c.nodes), len(c.leaves), id, got, want)
			}
		}
	})
}

func TestHops(t *testing.T) {
	for n, want := range map[int]int{11: 2, 111: 4, 1111: 6} {
		c, got := newCluster(rand.New(rand.NewPCG(1, 2)), n, 0), 0
		for _, writer := range c.forwarders() {
			_, hops := c.spread(writer, none)
			got = max(got, hops)
		}
		if got != want {
			t.Errorf("%d nodes: got %d hops at most, want %d", n, got, want)
		}
	}
}

func TestOrderOfNodesDoesNotMatter(t *testing.T) {
	eachCluster(func(c cluster, _ *rand.Rand) {
		sorted := gossip.NewTree(slices.Sorted(slices.Values(c.nodes)), func(id int) bool { return !c.leaves[id] })
		all := func(int) bool { return true }
		for _, id := range c.nodes {
			if got, want := c.Targets(id, none, all), sorted.Targets(id, none, all); !slices.Equal(got, want) {
				t.Fatalf("%d nodes: node %d has the targets %v, want %v", len(c.nodes), id, got, want)
			}
		}
	})
}

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// The few records of a small job go at once, each time that the cluster has been quiet.
func TestPacerSendsAtOnceWhenQuiet(t *testing.T) {
	var p gossip.Pacer
	for job := range 3 {
		for i := range 7 {
			now := start.Add(time.Duration(job)*10*gossip.BatchInterval + time.Duration(i)*time.Millisecond)
			if got := p.Due(now).Sub(now); got != 0 {
				t.Errorf("record %d of job %d waits %v, want 0", i, job, got)
			}
		}
	}
}

// However fast records come, none waits longer than Interval, and there is one batch in each Interval after a first burst.
func TestPacerLimitsBatches(t *testing.T) {
	const lasts, burst = time.Minute, 8
	rng := rand.New(rand.NewPCG(1, 2))
	for _, gap := range []time.Duration{time.Millisecond, 20 * time.Millisecond, gossip.BatchInterval} {
		var p gossip.Pacer
		batches := map[time.Time]bool{}
		for now := start; now.Sub(start) < lasts; now = now.Add(time.Duration(rng.Int64N(int64(gap)))) {
			due := p.Due(now)
			if got := due.Sub(now); got < 0 || got > gossip.BatchInterval {
				t.Fatalf("gaps of up to %v: a record waits %v, want 0 to %v", gap, got, gossip.BatchInterval)
			}
			batches[due] = true
		}
		if got, want := len(batches), int(lasts/gossip.BatchInterval); got < want || got > want+burst+1 {
			t.Errorf("gaps of up to %v: got %d batches, want %d to %d", gap, got, want, want+burst+1)
		}
	}
}

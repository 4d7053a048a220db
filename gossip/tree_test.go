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
	nodes []int
}

// newCluster returns n nodes in random order.
func newCluster(rng *rand.Rand, n int) cluster {
	nodes := rng.Perm(n)
	return cluster{gossip.NewTree(nodes), nodes}
}

// eachCluster calls f with clusters of the sizes at which a level of the tree fills up, and of random ones.
func eachCluster(f func(c cluster, rng *rand.Rand)) {
	rng := rand.New(rand.NewPCG(1, 2))
	sizes := []int{1, 2, 11, 12, 111, 112, 1111}
	for range 20 {
		sizes = append(sizes, 1+rng.IntN(200))
	}
	for _, n := range sizes {
		f(newCluster(rng, n), rng)
	}
}

// sample returns some nodes: up to 20 random ones, the root and the last.
func (c cluster) sample() []int {
	random := slices.Clone(c.nodes[:min(20, len(c.nodes))])
	return append(random, slices.Min(c.nodes), slices.Max(c.nodes))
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
		for _, writer := range c.sample() {
			copies, _ := c.spread(writer, none)
			for _, id := range c.nodes {
				if got := copies[id]; got != 1 {
					t.Fatalf("%d nodes, writer %d: node %d got %d copies, want 1", len(c.nodes), writer, id, got)
				}
			}
		}
	})
}

func TestBypassesUnreachableNode(t *testing.T) {
	eachCluster(func(c cluster, rng *rand.Rand) {
		writers := c.sample()
		for _, down := range writers {
			writer := writers[rng.IntN(len(writers))]
			if writer == down {
				continue
			}
			copies, _ := c.spread(writer, down)
			for _, id := range c.nodes {
				if id != down && copies[id] == 0 {
					t.Fatalf("%d nodes, writer %d, node %d down: node %d got no copy, want one",
						len(c.nodes), writer, down, id)
				}
			}
		}
	})
}

// A node has a parent, and at most TreeDegree children.
func TestDegreeIsBounded(t *testing.T) {
	eachCluster(func(c cluster, _ *rand.Rand) {
		const want = 1 + gossip.TreeDegree
		for _, id := range c.nodes {
			if got := len(c.Targets(id, none, func(int) bool { return true })); got > want {
				t.Fatalf("%d nodes: node %d has %d targets, want at most %d", len(c.nodes), id, got, want)
			}
		}
	})
}

func TestHops(t *testing.T) {
	for n, want := range map[int]int{11: 2, 111: 4, 1111: 6} {
		c, got := newCluster(rand.New(rand.NewPCG(1, 2)), n), 0
		for _, writer := range c.sample() {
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
		sorted := gossip.NewTree(slices.Sorted(slices.Values(c.nodes)))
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

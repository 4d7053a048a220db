package world

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Ranks lists the nodes that may coordinate the named job, by descending rendezvous hash of job and node. The first is
// the coordinator. Nodes that cannot read the job's record format are left out.
//
// Every node computes the order independently, so two nodes that see different members may both act as coordinator. The
// epochs of their awards then decide which instance of a task survives.
func Ranks(job string, format int, nodes map[api.NodeID]*Node) []api.NodeID {
	all := rankedNodes(job, format, nodes)
	slices.SortFunc(all, rankedNode.compare)
	out := make([]api.NodeID, len(all))
	for i, r := range all {
		out[i] = r.id
	}
	return out
}

// Ranks lists the nodes that may schedule the job's tasks. The first is the job's coordinator, and the others are its
// fallbacks, in order. The caller must not modify the list.
func (w *World) Ranks(job *record.Job) []api.NodeID {
	// A job that runs at most once has one designated node, its awarder. No other node stands in for it.
	if job.Lifecycle().AtMostOnce {
		awarder := job.Awarder.Node
		if !w.Node(awarder).IsAwarderOf(job) {
			return nil
		}
		return []api.NodeID{awarder}
	}

	if w.RankCache == nil {
		return Ranks(job.Spec.Name, job.Format, w.Nodes)
	}
	return w.RankCache.get(job, w.Nodes)
}

// Coordinator returns the node that coordinates the job, or "" if there is none or the job is nil.
func (w *World) Coordinator(job *record.Job) api.NodeID {
	if job == nil {
		return ""
	}

	// A job that runs at most once has one designated node, its awarder.
	if job.Lifecycle().AtMostOnce {
		awarder := job.Awarder.Node
		if !w.Node(awarder).IsAwarderOf(job) {
			return ""
		}
		return awarder
	}

	candidates := rankedNodes(job.Spec.Name, job.Format, w.Nodes)
	if len(candidates) == 0 {
		return ""
	}
	first := slices.MinFunc(candidates, rankedNode.compare)
	return first.id
}

// rankedNode is a node with its rendezvous hash for one job.
type rankedNode struct {
	id   api.NodeID
	hash uint64
}

// compare orders nodes by descending hash, and those with equal hashes by id.
func (r rankedNode) compare(o rankedNode) int {
	switch {
	case r.hash > o.hash:
		return -1
	case r.hash < o.hash:
		return 1
	}
	return strings.Compare(string(r.id), string(o.id))
}

// rankedNodes returns the nodes that Ranks lists, in no order.
func rankedNodes(job string, format int, nodes map[api.NodeID]*Node) []rankedNode {
	all := make([]rankedNode, 0, len(nodes))
	for id, n := range nodes {
		if n.MayCoordinate() && n.CanRead(format) {
			all = append(all, rankedNode{id, Rendezvous(job, id)})
		}
	}
	return all
}

// Rendezvous returns the weight of a node for a job, or another key, in rendezvous hashing. All releases must agree on
// it.
func Rendezvous(key string, id api.NodeID) uint64 {
	h := FNV1a(FNVOffset, key)
	h = FNV1a(h, "\x00")
	return mix(FNV1a(h, string(id)))
}

// A RankCache caches the results of [Ranks] across ticks. An entry is kept as long as it is used in every tick and the nodes do not change.
// The cache is worthwhile because every node needs the ranks of every waiting job in every tick.
type RankCache struct {
	nodesHash          uint64                   // a hash of the nodes that may coordinate jobs
	thisTick, lastTick map[rankKey][]api.NodeID // the ranks asked for in this tick, and in the one before
}

// rankKey is what the ranks of a job depend on, besides the nodes.
type rankKey struct {
	job    string
	format int
}

// Begin prepares the cache for a new tick. It evicts the entries that were not used in the last tick, or all entries if
// the set of possible coordinators has changed.
func (c *RankCache) Begin(nodes map[api.NodeID]*Node) {
	c.lastTick = c.thisTick
	c.thisTick = map[rankKey][]api.NodeID{}

	if hash := hashCoordinators(nodes); hash != c.nodesHash {
		c.nodesHash = hash
		c.lastTick = nil
	}
}

// hashCoordinators hashes the ids and record formats of the nodes that may coordinate jobs.
func hashCoordinators(nodes map[api.NodeID]*Node) uint64 {
	// Summing the hashes makes the result independent of map order.
	var sum uint64
	for id, node := range nodes {
		if node.MayCoordinate() {
			idHash := FNV1a(FNVOffset, string(id))
			sum += mix(idHash + uint64(node.ReadsFormat))
		}
	}
	return sum
}

// get returns the result of [Ranks] for the job, computing it only on a cache miss.
func (c *RankCache) get(job *record.Job, nodes map[api.NodeID]*Node) []api.NodeID {
	key := rankKey{job: job.Spec.Name, format: job.Format}
	if ranks, ok := c.thisTick[key]; ok {
		return ranks
	}

	ranks, ok := c.lastTick[key]
	if !ok {
		ranks = Ranks(job.Spec.Name, job.Format, nodes)
	}
	c.thisTick[key] = ranks
	return ranks
}

// The parameters of the 64-bit FNV-1a hash.
const (
	FNVOffset uint64 = 14695981039346656037 // the hash of no bytes
	fnvPrime  uint64 = 1099511628211
)

// FNV1a continues the FNV-1a hash h with the bytes of s. A new hash begins with [FNVOffset].
func FNV1a(h uint64, s string) uint64 {
	for i := range len(s) {
		h = (h ^ uint64(s[i])) * fnvPrime
	}
	return h
}

// mix spreads each bit of x over all 64, as the last step of MurmurHash3 does. Without it, the FNV hashes of names that
// differ only at the end would be close together.
func mix(x uint64) uint64 {
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd
	x ^= x >> 33
	x *= 0xc4ceb9fe1a85ec53
	return x ^ x>>33
}

// memberPropagation is how long after the last write to a job some nodes may still lack the member record of the writer. It
// allows for two clocks that differ by [record.MaxClockSkew].
const memberPropagation = 2 * record.MaxClockSkew

// IsAwarderOf reports whether the node can currently award the tasks of a job that runs at most once. It must be called
// on the node named in the job's Awarder field. That node qualifies if it may coordinate jobs, and has not left and
// rejoined since it was chosen.
func (n *Node) IsAwarderOf(job *record.Job) bool {
	return n.Joined == job.Awarder.Joined && n.MayCoordinate()
}

// AwarderRemains reports whether the node that was chosen to award the tasks of an at-most-once job has been a member
// ever since. The node need not be alive.
func (w *World) AwarderRemains(job *record.Job) bool {
	node := w.Node(job.Awarder.Node)
	if node.Joined == 0 {
		return w.Now.Sub(job.UpdatedAt).Abs() < memberPropagation // the node's member record may not have arrived yet
	}
	return node.IsMember() && node.Joined == job.Awarder.Joined
}

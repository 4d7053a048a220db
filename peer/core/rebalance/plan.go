package rebalance

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"math/bits"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Margin is how much higher another node must score than a task's current node for the task to move. It is just reached if one node runs
// three tasks of a job and another runs one, or if a node has about a tenth more of its capacity free.
const Margin = 0.03

// A Move takes one task to another node.
type Move struct {
	Key                record.SlotKey
	Epoch              uint64 // the attempt that moves
	From, To           api.NodeID
	FromScore, ToScore float64
	Relief             api.Bytes // how much of the task's memory does not fit on the source node
}

// Why returns the reason for the auction of the move.
func (m Move) Why(w *world.World) string {
	on := func(score float64, id api.NodeID) string { return fmt.Sprintf("%.3f on %s", score, w.NameOf(id)) }
	from := on(m.FromScore, m.From)
	if m.Relief > 0 {
		from += ", which is short of memory"
	}
	return reason.New(reason.Rebalanced, on(m.ToScore, m.To), from).String()
}

// gain returns how much the move improves the score, rounded to the four decimals that scores have.
func (m Move) gain() float64 { return math.Round((m.ToScore-m.FromScore)*1e4) / 1e4 }

// beats reports whether this move is more useful than the other. As in an auction, relieving a memory shortage takes precedence over the
// score.
func (m Move) beats(other Move) bool {
	return cmp.Or(cmp.Compare(m.Relief, other.Relief), cmp.Compare(m.gain(), other.gain())) > 0
}

// A Stay is a task that may not move.
type Stay struct {
	Key  record.SlotKey
	Node api.NodeID
	Why  *reason.Reason
}

// A Refusal says that a node accepts no tasks of a job. If Node is empty, it applies to all nodes.
type Refusal struct {
	Job  string
	Node api.NodeID
}

// Plan returns the moves that balance the cluster, most useful first. After these moves, no auction would clearly prefer another node for
// any task. A nonzero limit caps the number of moves. Plan also returns the tasks that are not allowed to move, in order.
func Plan(w *world.World, limit int, refused map[Refusal]bool) (moves []Move, stays []Stay) {
	c, stays := clusterOf(w, refused)
	reached := map[uint64]int{c.placement: 0} // for each placement seen, the number of moves that led to it
	for {
		var best Move
		var bestJob *job
		for _, j := range c.jobs {
			if m := c.bestMove(j); m.beats(best) {
				best, bestJob = m, j
			}
		}
		if best.Relief == 0 && best.gain() < Margin {
			break
		}

		c.apply(bestJob, best)
		moves = append(moves, best)

		// If a placement repeats, the moves since its first occurrence form a cycle. Drop them and stop.
		if n, isCycle := reached[c.placement]; isCycle {
			moves = moves[:n]
			break
		}
		reached[c.placement] = len(moves)
	}

	return moves[:min(len(moves), cmp.Or(limit, len(moves)))], stays
}

// ConcurrentMoves returns the longest prefix of the moves that can run concurrently. These moves belong to different jobs, and none targets
// a node on which an earlier move frees capacity.
func ConcurrentMoves(moves []Move) []Move {
	for i, m := range moves {
		if slices.ContainsFunc(moves[:i], func(before Move) bool { return before.Key.Job == m.Key.Job || before.From == m.To }) {
			return moves[:i]
		}
	}
	return moves
}

// A cluster is a model of the task placement after the moves planned so far.
type cluster struct {
	nodes []*node // the nodes that are up, sorted by name
	byID  map[api.NodeID]*node
	jobs  []*job // the jobs with movable tasks, sorted by name

	placement uint64 // a hash of how many tasks of which job and size each node has gained or lost
}

// A node tracks the resources that the tasks on one node reserve and use.
type node struct {
	*world.Node
	ledger    bidding.Ledger
	use       bidding.Use
	usingGPUs int
	version   int // starts at 1 and increases with each move to or from the node; invalidates cached bids
}

// shortfall returns how much memory the node would lack for one more task of the given size, based on actual usage.
func (n *node) shortfall(size api.Bytes) api.Bytes {
	return bidding.Shortfall(size, n.ledger.Free().Memory-n.use.Excess-n.use.Other)
}

// A job tracks the placement of one job's tasks and caches the nodes' bids for them.
type job struct {
	*record.Job
	tasks    map[api.NodeID][]task // the movable tasks by node; each list is sorted by slot
	siblings map[api.NodeID]int    // how many tasks each node has, movable or not
	zones    map[string]int        // the same by zone, as in a call for bids
	takers   []*node               // the nodes that may receive tasks of the job

	// Cached bids. A bid stays valid until its node or the job changes, and most moves change neither.
	keep   map[int]bid           // the bid of each task's current node, by slot
	offers map[bidCacheKey][]bid // the bids of the possible targets, indexed like takers
}

type task struct {
	slot  int
	epoch uint64
	size  api.Bytes // as in a call for bids
}

// A bidCacheKey is the cache key for bids on a moving task. Bids depend only on the zone that the task leaves and on its size.
type bidCacheKey struct {
	zone string
	size api.Bytes
}

// roughSize returns the task's size rounded down to four significant bits. Scoring uses this value so that tasks of similar size can share
// cached bids.
func (t task) roughSize() api.Bytes {
	cut := max(0, bits.Len64(uint64(t.size))-4)
	return t.size >> cut << cut
}

// A bid is the score of a node for one task, or 0 if it refuses.
type bid struct {
	score     float64
	shortfall api.Bytes // only in job.keep
	version   int       // the node's version when the bid was computed
}

// clusterOf builds the planning model from the live tasks on the nodes that are up. It also returns the tasks that are not allowed to move,
// with the reason for each.
func clusterOf(w *world.World, refused map[Refusal]bool) (c *cluster, stays []Stay) {
	c = &cluster{byID: map[api.NodeID]*node{}}
	for id, n := range w.Nodes {
		if n.Up() {
			c.byID[id] = &node{Node: n, ledger: bidding.NewLedger(n.Capacity, nil), use: bidding.Use{Other: n.OtherMemory()}, version: 1}
		}
	}
	c.nodes = slices.SortedFunc(maps.Values(c.byID), func(a, b *node) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})

	for _, stored := range w.CurrentJobs() {
		j := c.newJob(w, stored, refused)
		whyJobStays := w.WhyUnsettled(stored)
		if !w.Index.CanRead(stored.Spec.Name) {
			whyJobStays = reason.New(reason.StaysUnreadable)
		}

		for i := range w.Wanted(stored) {
			a := w.Slots(stored.Slot(i))
			if a == nil || !a.State.Live() || c.byID[a.Owner()] == nil {
				continue
			}

			// Every task uses resources, but only movable tasks are added to the job's task lists.
			t := task{i, a.Epoch(), capacity.Sizes(w).SizeInCall(stored, []int{i})}
			j.addTask(c.byID[a.Owner()], t)
			if why := cmp.Or(w.WhyStays(stored, a), whyJobStays); why != nil {
				stays = append(stays, Stay{a.Key, a.Owner(), why})
			} else {
				j.tasks[a.Owner()] = append(j.tasks[a.Owner()], t)
			}
		}
		if len(j.tasks) > 0 {
			c.jobs = append(c.jobs, j)
		}
	}
	return c, stays
}

// newJob creates the planning model of a job and finds the nodes that may receive its tasks. The caller adds the tasks.
func (c *cluster) newJob(w *world.World, stored *record.Job, refused map[Refusal]bool) *job {
	j := &job{
		Job: stored, tasks: map[api.NodeID][]task{}, siblings: map[api.NodeID]int{}, zones: map[string]int{},
		keep: map[int]bid{}, offers: map[bidCacheKey][]bid{},
	}
	for _, n := range c.nodes {
		j.count(n, 0) // registers the node's zone even if it has no tasks
		isRefused := refused[Refusal{stored.Spec.Name, n.ID}] || refused[Refusal{Job: stored.Spec.Name}]
		if w.IsEligible(n.Node, stored) && !isRefused {
			j.takers = append(j.takers, n)
		}
	}
	return j
}

// count adjusts the job's task counts for the node and its zone by delta. For a GPU job, it also adjusts the node's count of GPU tasks.
func (j *job) count(n *node, delta int) {
	j.siblings[n.ID] += delta
	if zone := n.ZoneOf(j.Job); zone != "" || j.Spec.SpreadOver != "" {
		j.zones[zone] += delta
	}
	if !j.Spec.GPUs.IsZero() {
		n.usingGPUs += delta
	}
}

// addTask accounts for one of the job's tasks on the node: its reservation, its memory use beyond the reservation, and the task counts.
func (j *job) addTask(n *node, t task) {
	n.ledger = n.ledger.With(bidding.Claim{Job: j.Spec.Name, Incarnation: j.Incarnation(), Slot: t.slot, Resources: j.Spec.Resources})
	n.use.Excess += max(0, t.size-j.Spec.Resources.Memory)
	j.count(n, 1)
}

// removeTask removes one of the job's tasks from the node's accounting. It is the inverse of put.
func (j *job) removeTask(n *node, t task) {
	n.ledger = n.ledger.Without(j.Spec.Name, j.Incarnation(), t.slot)
	n.use.Excess -= max(0, t.size-j.Spec.Resources.Memory)
	j.count(n, -1)
}

// bestMove returns the most useful move among the job's tasks, or the zero Move if no move is an improvement.
func (c *cluster) bestMove(j *job) (best Move) {
	for _, from := range c.nodes {
		tasks := j.tasks[from.ID]
		for i, t := range slices.Backward(tasks) {
			// Adjacent tasks of the same size are interchangeable, so consider only the one with the highest slot.
			if i+1 < len(tasks) && tasks[i+1].size == t.size {
				continue
			}
			if m := j.moveOf(t, from); m.To != "" && m.beats(best) {
				best = m
			}
		}
	}
	return best
}

// moveOf returns the move of the task from its source node to the highest-scoring node that has enough memory for it. If there is no such
// node, the move's To field is empty.
func (j *job) moveOf(t task, source *node) Move {
	// Score the source node as if the task were being placed there again, unless the cached bid is still valid.
	current := j.keep[t.slot]
	if current.version != source.version {
		j.removeTask(source, t)
		current = j.bidOf(source, t)
		current.shortfall = source.shortfall(t.size)
		j.addTask(source, t)
		j.keep[t.slot] = current
	}

	cacheKey := bidCacheKey{source.ZoneOf(j.Job), t.roughSize()}
	if j.offers[cacheKey] == nil {
		j.offers[cacheKey] = make([]bid, len(j.takers))
	}
	offers := j.offers[cacheKey]

	m := Move{Key: j.Slot(t.slot), Epoch: t.epoch, From: source.ID, FromScore: current.score, Relief: current.shortfall}
	for i, target := range j.takers {
		if target == source {
			continue
		}
		if offers[i].version != target.version {
			offers[i] = j.offerOf(target, source, t)
		}
		if offers[i].score > m.ToScore && target.shortfall(t.size) == 0 {
			m.To, m.ToScore = target.ID, offers[i].score
		}
	}
	return m
}

// offerOf returns the target node's bid for a task that would leave the source node. If the job is spread over a label, the bid is zero
// when the target's zone has more of the job's other tasks than the source's zone.
func (j *job) offerOf(target, source *node, t task) bid {
	// Leave the moving task out of the counts while scoring.
	j.count(source, -1)
	defer j.count(source, 1)

	if j.Spec.SpreadOver != "" && j.zones[target.ZoneOf(j.Job)] > j.zones[source.ZoneOf(j.Job)] {
		return bid{version: target.version}
	}
	return j.bidOf(target, t)
}

// bidOf returns the node's bid for one more task of the job, assuming that the node has the image and is not starting other tasks. The
// score is 0 if the node refuses.
func (j *job) bidOf(n *node, t task) bid {
	b := bidding.Bidder{
		ID: n.ID, Drivers: map[string]string{j.Spec.Driver: ""}, Allow: n.Allow, Zone: n.ZoneOf(j.Job), HasImage: true,
		UsingGPUs: n.usingGPUs, MaxPerNode: j.Spec.MaxPerNode, Ledger: n.ledger, Use: n.use,
	}
	if n.Record != nil {
		b.GPUs = n.Record.GPUs
	}

	call := bidding.Call{
		Wire: wire.MaxVersion, Job: j.Spec, Incarnation: j.Incarnation(), Slots: []int{t.slot}, Siblings: j.siblings, Zones: j.zones,
		Size: t.roughSize(),
	}
	call.Job.Ports = nil // ingress ports reserve nothing on a node, and tasks with other ports never move

	if scores := bidding.MakeBid(call, b).Scores; len(scores) > 0 {
		return bid{score: scores[0], version: n.version}
	}
	return bid{version: n.version}
}

// apply updates the model with the move of one of the job's tasks, and invalidates the cached bids that the move affects.
func (c *cluster) apply(j *job, m Move) {
	from, to := c.byID[m.From], c.byID[m.To]
	at := slices.IndexFunc(j.tasks[m.From], func(t task) bool { return t.slot == m.Key.Slot })
	t := j.tasks[m.From][at]
	t.epoch++

	j.removeTask(from, t)
	j.addTask(to, t)
	c.placement += j.hashOn(to, t) - j.hashOn(from, t)
	from.version++
	to.version++

	j.tasks[m.From] = slices.Delete(j.tasks[m.From], at, at+1)
	j.tasks[m.To] = append(j.tasks[m.To], t)
	slices.SortFunc(j.tasks[m.To], func(a, b task) int { return cmp.Compare(a.slot, b.slot) })
	clear(j.keep)
	clear(j.offers)
}

// hashOn returns the contribution to the placement hash of running the task on the node. Tasks of the same job and size hash alike.
func (j *job) hashOn(n *node, t task) uint64 {
	return world.Rendezvous(fmt.Sprintf("%s/%d", j.Spec.Name, t.size), n.ID)
}

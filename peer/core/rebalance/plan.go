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

// Margin is by how much another node's score has to exceed that of a task's own node. Three tasks of a job on one node and one on
// another are just enough, and so is a node of which about a tenth more is free.
const Margin = 0.03

// A Move takes one task to another node.
type Move struct {
	Key                record.SlotKey
	Epoch              uint64 // the attempt that moves
	From, To           api.NodeID
	FromScore, ToScore float64
	Relief             api.Bytes // how much of the task does not fit beside the memory in use on From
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

// gain returns the difference of the scores, which have four decimals.
func (m Move) gain() float64 { return math.Round((m.ToScore-m.FromScore)*1e4) / 1e4 }

// beats reports whether m is to be made before o. As in an auction, fitting by use comes before the score.
func (m Move) beats(o Move) bool {
	return cmp.Or(cmp.Compare(m.Relief, o.Relief), cmp.Compare(m.gain(), o.gain())) > 0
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

// Plan returns the moves after which no auction would clearly prefer another node for any task, the most useful one first. It
// returns at most limit moves, unless that is 0. It also returns the tasks that may not move, in order.
func Plan(w *world.World, limit int, refused map[Refusal]bool) (moves []Move, stays []Stay) {
	c, stays := clusterOf(w, refused)
	reached := map[uint64]int{c.placement: 0} // after how many moves
	for {
		var best Move
		var of *job
		for _, j := range c.jobs {
			if m := c.bestMove(j); m.beats(best) {
				best, of = m, j
			}
		}
		if best.Relief == 0 && best.gain() < Margin {
			break
		}

		c.apply(of, best)
		moves = append(moves, best)
		if n, circle := reached[c.placement]; circle {
			moves = moves[:n]
			break
		}
		reached[c.placement] = len(moves)
	}

	return moves[:min(len(moves), cmp.Or(limit, len(moves)))], stays
}

// Together returns those of the first moves of a plan that can be made at the same time: they are of different jobs, and none needs the
// room that another one frees.
func Together(moves []Move) []Move {
	for i, m := range moves {
		if slices.ContainsFunc(moves[:i], func(before Move) bool { return before.Key.Job == m.Key.Job || before.From == m.To }) {
			return moves[:i]
		}
	}
	return moves
}

// A cluster is where the tasks are after the moves so far.
type cluster struct {
	nodes []*node // those that are up, by name
	byID  map[api.NodeID]*node
	jobs  []*job // those with tasks that may move, by name

	placement uint64 // a hash of how many tasks of which job and size each node has gained or lost
}

// A node is what the tasks of one node take.
type node struct {
	*world.Node
	ledger    bidding.Ledger
	use       bidding.Use
	usingGPUs int
	version   int // rises with each task that comes or goes, from 1
}

// shortfall returns how much of one more task of that size would not fit beside the memory in use.
func (n *node) shortfall(size api.Bytes) api.Bytes {
	return bidding.Shortfall(size, n.ledger.Free().Memory-n.use.Excess-n.use.Other)
}

// A job is where the tasks of one job are, and what the nodes would bid for them.
type job struct {
	*record.Job
	tasks    map[api.NodeID][]task // those that may move, by node; each list is sorted by slot
	siblings map[api.NodeID]int    // how many tasks each node has, movable or not
	zones    map[string]int        // the same by zone, as in a call for bids
	takers   []*node               // the nodes that may get more of them

	// A bid holds until its node or the job changes, and most moves change neither.
	keep   map[int]bid      // by slot, of the node that has the task
	offers map[leaver][]bid // in the order of takers
}

type task struct {
	slot  int
	epoch uint64
	size  api.Bytes // as in a call for bids
}

// A leaver is all that bids depend on of a task that leaves its node.
type leaver struct {
	zone string
	size api.Bytes
}

// roughSize returns the size of t, cut to four binary digits. Scores use it, so that tasks of about the same size share their bids.
func (t task) roughSize() api.Bytes {
	cut := max(0, bits.Len64(uint64(t.size))-4)
	return t.size >> cut << cut
}

// A bid is the score of a node for one task, or 0 if it refuses.
type bid struct {
	score     float64
	shortfall api.Bytes // only in job.keep
	version   int       // that of the node
}

// clusterOf returns the tasks and nodes of w, and the tasks that may not move.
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

	for _, of := range w.CurrentJobs() {
		j := c.newJob(w, of, refused)
		whole := w.WhyUnsettled(of)
		if !w.Index.CanRead(of.Spec.Name) {
			whole = reason.New(reason.StaysUnreadable)
		}

		for i := range w.Wanted(of) {
			a := w.Slots(of.Slot(i))
			if a == nil || !a.State.Live() || c.byID[a.Owner()] == nil {
				continue
			}
			t := task{i, a.Epoch(), capacity.Sizes(w).SizeInCall(of, []int{i})}
			j.put(c.byID[a.Owner()], t)
			if why := cmp.Or(w.WhyStays(of, a), whole); why != nil {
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

// newJob returns the job of a record, still without tasks.
func (c *cluster) newJob(w *world.World, of *record.Job, refused map[Refusal]bool) *job {
	j := &job{
		Job: of, tasks: map[api.NodeID][]task{}, siblings: map[api.NodeID]int{}, zones: map[string]int{},
		keep: map[int]bid{}, offers: map[leaver][]bid{},
	}
	for _, n := range c.nodes {
		j.count(n, 0) // so that all zones are there
		isRefused := refused[Refusal{of.Spec.Name, n.ID}] || refused[Refusal{Job: of.Spec.Name}]
		if w.IsEligible(n.Node, of) && !isRefused {
			j.takers = append(j.takers, n)
		}
	}
	return j
}

// count adds delta to the number of j's tasks on n.
func (j *job) count(n *node, delta int) {
	j.siblings[n.ID] += delta
	if zone := n.ZoneOf(j.Job); zone != "" || j.Spec.SpreadOver != "" {
		j.zones[zone] += delta
	}
	if !j.Spec.GPUs.IsZero() {
		n.usingGPUs += delta
	}
}

// put counts a task of j as one of n.
func (j *job) put(n *node, t task) {
	n.ledger = n.ledger.With(bidding.Claim{Job: j.Spec.Name, Incarnation: j.Incarnation(), Slot: t.slot, Resources: j.Spec.Resources})
	n.use.Excess += max(0, t.size-j.Spec.Resources.Memory)
	j.count(n, 1)
}

// take undoes put.
func (j *job) take(n *node, t task) {
	n.ledger = n.ledger.Without(j.Spec.Name, j.Incarnation(), t.slot)
	n.use.Excess -= max(0, t.size-j.Spec.Resources.Memory)
	j.count(n, -1)
}

// bestMove returns the most useful move of a task of j, or the zero Move if none gains anything. Of the tasks of one size on a node, it
// takes the one with the highest slot.
func (c *cluster) bestMove(j *job) (best Move) {
	for _, from := range c.nodes {
		tasks := j.tasks[from.ID]
		for i, t := range slices.Backward(tasks) {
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

// moveOf returns the move of t to the best of the nodes that it would not overfill. If there is none, To is empty.
func (j *job) moveOf(t task, from *node) Move {
	keep := j.keep[t.slot]
	if keep.version != from.version {
		j.take(from, t)
		keep = j.bidOf(from, t)
		keep.shortfall = from.shortfall(t.size)
		j.put(from, t)
		j.keep[t.slot] = keep
	}

	kind := leaver{from.ZoneOf(j.Job), t.roughSize()}
	if j.offers[kind] == nil {
		j.offers[kind] = make([]bid, len(j.takers))
	}
	offers := j.offers[kind]

	m := Move{Key: j.Slot(t.slot), Epoch: t.epoch, From: from.ID, FromScore: keep.score, Relief: keep.shortfall}
	for i, to := range j.takers {
		if to == from {
			continue
		}
		if offers[i].version != to.version {
			offers[i] = j.offerOf(to, from, t)
		}
		if offers[i].score > m.ToScore && to.shortfall(t.size) == 0 {
			m.To, m.ToScore = to.ID, offers[i].score
		}
	}
	return m
}

// offerOf returns the bid of the node to for a task that leaves the node from. If the job is spread over a label, no score gets the task
// into a zone that has more of its other tasks.
func (j *job) offerOf(to, from *node, t task) bid {
	j.count(from, -1)
	defer j.count(from, 1)
	if j.Spec.SpreadOver != "" && j.zones[to.ZoneOf(j.Job)] > j.zones[from.ZoneOf(j.Job)] {
		return bid{version: to.version}
	}
	return j.bidOf(to, t)
}

// bidOf returns the bid of n for one more task of j, once it has the image and is starting nothing else.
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
	call.Job.Ports = nil // ingress ports take nothing of a node, and tasks with other ports stay
	if scores := bidding.MakeBid(call, b).Scores; len(scores) > 0 {
		return bid{score: scores[0], version: n.version}
	}
	return bid{version: n.version}
}

// apply makes the move m of a task of j.
func (c *cluster) apply(j *job, m Move) {
	from, to := c.byID[m.From], c.byID[m.To]
	at := slices.IndexFunc(j.tasks[m.From], func(t task) bool { return t.slot == m.Key.Slot })
	t := j.tasks[m.From][at]
	t.epoch++

	j.take(from, t)
	j.put(to, t)
	c.placement += j.hashOn(to, t) - j.hashOn(from, t)
	from.version++
	to.version++

	j.tasks[m.From] = slices.Delete(j.tasks[m.From], at, at+1)
	j.tasks[m.To] = append(j.tasks[m.To], t)
	slices.SortFunc(j.tasks[m.To], func(a, b task) int { return cmp.Compare(a.slot, b.slot) })
	clear(j.keep)
	clear(j.offers)
}

// hashOn returns what the task t of j on n adds to the hash of a placement.
func (j *job) hashOn(n *node, t task) uint64 {
	return world.Rendezvous(fmt.Sprintf("%s/%d", j.Spec.Name, t.size), n.ID)
}

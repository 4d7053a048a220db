package bidding

import (
	"cmp"
	"container/heap"
	"encoding/binary"
	"hash/fnv"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// Curve is one node's offer for a job: the scores for one more instance, two more instances, and so on.
type Curve struct {
	Node      api.NodeID
	Zone      string      // as in [Call]
	Scores    []float64   // scores of the 1st, 2nd … instance in addition to all that runs on the node; they never rise
	StopFirst []SlotScore // slots that the node can take only if it stops its own old instance first
	Volumes   float64     // the share of the job's new volumes that the node has
	Spare     api.Bytes   // as in [Bid]
}

// SlotScore is the score of one slot.
type SlotScore struct {
	Slot  int
	Score float64
}

// Rules restrict an allocation.
type Rules struct {
	Seed   uint64               // orders nodes with equal scores; each auction has its own
	Barred map[int][]api.NodeID // by slot: nodes that must not get it
	// Instances counts the job's instances by zone, and may be nil. If it is set, each slot goes to the zone with the fewest instances
	// that can take it, before scores are compared.
	Instances map[string]int
	Size      api.Bytes // as in [Call]
	// NearTie is the largest random bonus added to a score. It keeps concurrent auctions from all falling back to the same runner-up.
	NearTie float64
}

// Placement gives a slot to a node.
type Placement struct {
	Slot          int
	Node          api.NodeID
	Score         float64
	StopFirst     bool
	Overfills     bool       // the task needs more than the node's spare memory
	RunnerUp      api.NodeID // the node with the next best offer, or ""
	RunnerUpScore float64
	Preemption    *Preemption // the node's offer, if it stops other tasks
	Outranked     string      // as in [api.SheetRow]
}

// Allocate assigns each slot to the node with the best offer for one more instance. Offers are ranked by the job's volumes that the
// node already has, then by zone (see [Rules.Instances]), then by how much of the task fits into spare memory, and finally by score.
// Slots are processed in the given order, and placements are returned in the order in which they were decided. Slots that no node can
// take are omitted.
//
// A node that would have to stop its old instance of a slot ([Curve.StopFirst]) gets the slot only if no other node can take it. Even
// then, its offers for additional instances are used first.
//
// The running time is O((slots + nodes) log nodes), multiplied by the number of zones if [Rules.Instances] is set.
func Allocate(slots []int, curves []Curve, rules Rules) []Placement {
	a := newAllocation(curves, rules)
	placed := make([]Placement, 0, len(slots))

	// Prefer the nodes that need not stop an old instance.
	var unplaced []int
	for _, slot := range slots {
		if p, ok := a.placeWithoutStopping(slot, a.stopFirstOffers[slot]); ok {
			placed = append(placed, p)
		} else {
			unplaced = append(unplaced, slot)
		}
	}

	// Next, try to place the task beside its old instance.
	var needStop []int
	for _, slot := range unplaced {
		if p, ok := a.placeWithoutStopping(slot, nil); ok {
			placed = append(placed, p)
		} else {
			needStop = append(needStop, slot)
		}
	}

	// Stopping the old instance first causes downtime, so it is the last resort.
	for _, slot := range needStop {
		if p, ok := a.placeStopFirst(slot); ok {
			placed = append(placed, p)
		}
	}
	return placed
}

// allocation is the state of one call of Allocate.
type allocation struct {
	rules           Rules
	zones           []*zoneOffers
	stopFirstOffers map[int][]offer // by slot, from nodes that would stop their old instance first
}

// zoneOffers holds the offers of the nodes in one zone. If [Rules.Instances] is nil, all nodes form a single zone.
type zoneOffers struct {
	instances int // instances of the job in the zone
	curves    curveHeap
	passed    []*curveHead // curves removed from the heap while one slot is placed; see restore
}

// offer is a node's score for the next instance.
type offer struct {
	node      api.NodeID
	score     float64
	tie       uint64    // orders nodes with equal scores
	luck      float64   // random bonus; see [Rules.NearTie]
	volumes   float64   // as in [Curve]
	shortfall api.Bytes // see [Shortfall]
}

// compare returns a negative number if this offer is better than the other, and a positive number if it is worse. More existing volumes
// win, then a smaller memory shortfall, then a higher score.
func (o offer) compare(other offer) int {
	switch {
	case o.volumes != other.volumes:
		return cmp.Compare(other.volumes, o.volumes)
	case o.shortfall != other.shortfall:
		return cmp.Compare(o.shortfall, other.shortfall)
	case o.score+o.luck != other.score+other.luck:
		return cmp.Compare(other.score+other.luck, o.score+o.luck)
	}
	return cmp.Or(cmp.Compare(o.tie, other.tie), cmp.Compare(o.node, other.node))
}

// Clauses for [api.SheetRow.Outranked].
const (
	lacksVolumes  = "which lacks the job's volumes"
	shortOfMemory = "which is low on memory"
)

// outranks explains to users why this offer beat the loser for a reason other than its score. The result is a clause to follow the
// losing node's name, or "" if the score decided.
func (o offer) outranks(loser offer) string {
	switch {
	case o.volumes > loser.volumes:
		return lacksVolumes
	case o.shortfall < loser.shortfall:
		return shortOfMemory
	case o.score < loser.score && o.compare(loser) < 0:
		return "which scored about the same"
	}
	return ""
}

// newAllocation groups the offers by zone, and builds a heap for each zone with the best offer on top.
func newAllocation(curves []Curve, rules Rules) *allocation {
	a := &allocation{rules: rules, stopFirstOffers: map[int][]offer{}}

	byName := map[string]*zoneOffers{}
	for _, c := range curves {
		tie := tieBreak(rules.Seed, c.Node)
		if rules.Instances == nil {
			c.Zone = ""
		}

		if len(c.Scores) > 0 {
			z := byName[c.Zone]
			if z == nil {
				z = &zoneOffers{instances: rules.Instances[c.Zone]}
				byName[c.Zone], a.zones = z, append(a.zones, z)
			}
			first := offer{node: c.Node, score: c.Scores[0], tie: tie, volumes: c.Volumes, shortfall: Shortfall(rules.Size, c.Spare)}
			first.luck = rules.tieBreakBonus(tie)
			z.curves = append(z.curves, &curveHead{offer: first, rest: c.Scores[1:], spare: c.Spare})
		}

		for _, s := range c.StopFirst {
			a.stopFirstOffers[s.Slot] = append(a.stopFirstOffers[s.Slot], offer{node: c.Node, score: s.Score, tie: tie})
		}
	}

	for _, z := range a.zones {
		heap.Init(&z.curves)
	}
	return a
}

// before reports whether this zone should get the next slot in preference to the other zone. Existing volumes decide first, then the
// lower instance count, then the better offer. Both zones must have an offer left.
func (z *zoneOffers) before(other *zoneOffers) bool {
	if z.instances != other.instances && z.curves[0].volumes == other.curves[0].volumes {
		return z.instances < other.instances
	}
	return z.curves[0].compare(other.curves[0].offer) < 0
}

// placeWithoutStopping assigns the slot to the best node that can run one more instance without stopping anything. It skips the nodes that
// the rules exclude for the slot, and the nodes of the avoided offers. It returns false if no node remains.
func (a *allocation) placeWithoutStopping(slot int, avoided []offer) (Placement, bool) {
	barred := a.rules.Barred[slot]
	isExcluded := func(node api.NodeID) bool {
		return slices.Contains(barred, node) || slices.ContainsFunc(avoided, func(o offer) bool { return o.node == node })
	}

	// bestZone sets excluded nodes aside, and returns the zone that should get the slot.
	bestZone := func() (best *zoneOffers) {
		for _, z := range a.zones {
			for len(z.curves) > 0 && isExcluded(z.curves[0].node) {
				z.passed = append(z.passed, heap.Pop(&z.curves).(*curveHead))
			}
			if len(z.curves) > 0 && (best == nil || z.before(best)) {
				best = z
			}
		}
		return best
	}

	defer a.restore()
	zone := bestZone()
	if zone == nil {
		return Placement{}, false
	}

	winner := heap.Pop(&zone.curves).(*curveHead)
	p := Placement{Slot: slot, Node: winner.node, Score: winner.score, Overfills: winner.shortfall > 0}
	if second := bestZone(); second != nil {
		p.RunnerUp, p.RunnerUpScore = second.curves[0].node, second.curves[0].score
		p.Outranked = winner.outranks(second.curves[0].offer)
	}

	zone.instances++

	// The winner competes for the next slot with its next score.
	if len(winner.rest) > 0 {
		winner.score, winner.rest = winner.rest[0], winner.rest[1:]
		winner.spare -= a.rules.Size
		winner.shortfall = Shortfall(a.rules.Size, winner.spare)
		zone.passed = append(zone.passed, winner)
	}
	return p, true
}

// restore pushes the curves that placeWithoutStopping set aside back onto their heaps.
func (a *allocation) restore() {
	for _, z := range a.zones {
		for _, h := range z.passed {
			heap.Push(&z.curves, h)
		}
		z.passed = z.passed[:0]
	}
}

// placeStopFirst assigns the slot to the best node that can take it after stopping its own old instance. It returns false if there is
// no such node.
func (a *allocation) placeStopFirst(slot int) (Placement, bool) {
	p := Placement{Slot: slot, StopFirst: true}
	for _, o := range slices.SortedFunc(slices.Values(a.stopFirstOffers[slot]), offer.compare) {
		switch {
		case slices.Contains(a.rules.Barred[slot], o.node):
			// The node must not get this slot.
		case p.Node == "":
			p.Node, p.Score = o.node, o.score
		case p.RunnerUp == "":
			p.RunnerUp, p.RunnerUpScore = o.node, o.score
		}
	}
	return p, p.Node != ""
}

// curveHead is a node's next offer, together with its remaining scores.
type curveHead struct {
	offer
	rest  []float64 // scores of the instances after the next one
	spare api.Bytes // the node's spare memory before the next instance is placed
}

// curveHeap has the best next score on top.
type curveHeap []*curveHead

func (h curveHeap) Len() int { return len(h) }

func (h curveHeap) Less(i, j int) bool { return h[i].compare(h[j].offer) < 0 }

func (h curveHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

// Push implements [heap.Interface].
func (h *curveHeap) Push(x any) { *h = append(*h, x.(*curveHead)) }

// Pop implements [heap.Interface].
func (h *curveHeap) Pop() any {
	last := len(*h) - 1
	x := (*h)[last]
	*h = (*h)[:last]
	return x
}

// tieBreak returns a pseudorandom number that orders nodes with equal scores. Each seed produces a different order.
func tieBreak(seed uint64, node api.NodeID) uint64 {
	h := fnv.New64a()
	h.Write([]byte(node)) // never fails
	h.Write(binary.LittleEndian.AppendUint64(nil, seed))
	x := h.Sum64() // FNV mixes its last bytes badly, so finish as murmur3 does
	x = (x ^ x>>33) * 0xff51afd7ed558ccd
	x = (x ^ x>>33) * 0xc4ceb9fe1a85ec53
	return x ^ x>>33
}

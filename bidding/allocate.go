package bidding

import (
	"cmp"
	"container/heap"
	"encoding/binary"
	"hash/fnv"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// Curve is what one node offers for a job: falling scores for one more instance, two more, and so on.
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
	// Instances is nil, or counts the job's instances by zone. Then each slot goes to the zone that has the fewest
	// at that point and can take it, and scores decide only within a zone.
	Instances map[string]int
	Size      api.Bytes // as in [Call]
	// NearTie is by how much a score may be lower and yet win by the seed. So auctions that overlap do not all turn to the same runner-up.
	NearTie float64
}

// Placement gives a slot to a node.
type Placement struct {
	Slot          int
	Node          api.NodeID
	Score         float64
	StopFirst     bool
	Overfills     bool       // the task does not fit beside the memory in use
	RunnerUp      api.NodeID // who would have got the slot otherwise; "" if nobody
	RunnerUpScore float64
	Preemption    *Preemption // the node's offer, if it stops other tasks
	Outranked     string      // as in [api.SheetRow]
}

// Allocate gives each slot to the node with the best offer for its next instance: by existing volumes,
// then by [Rules.Instances], then by how much of the task fits beside the memory in use, then by score. It goes
// through the slots in the order given, and returns the placements in the order in which it
// made them. Slots that no node can take are left out.
//
// A node that would have to stop its old instance of a slot ([Curve.StopFirst]) gets that slot
// only if no other node can take it. If it has offered instances beside what runs, it uses one
// of those before it stops the old instance. This takes O((slots + nodes) log nodes), times the number
// of zones if [Rules.Instances] is set.
func Allocate(slots []int, curves []Curve, rules Rules) []Placement {
	a := newAllocation(curves, rules)
	placed := make([]Placement, 0, len(slots))

	// Prefer the nodes that need not stop an old instance.
	var unplaced []int
	for _, slot := range slots {
		if p, ok := a.placeBeside(slot, a.stopFirstOffers[slot]); ok {
			placed = append(placed, p)
		} else {
			unplaced = append(unplaced, slot)
		}
	}

	// Next, try to place the task beside its old instance.
	var needStop []int
	for _, slot := range unplaced {
		if p, ok := a.placeBeside(slot, nil); ok {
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

// zoneOffers is what the nodes of one zone offer. Without [Rules.Instances], all nodes are in one.
type zoneOffers struct {
	instances int // instances of the job in the zone
	curves    curveHeap
	passed    []*curveHead // curves taken off the heap while one slot is placed
}

// offer is a node's score for the next instance.
type offer struct {
	node      api.NodeID
	score     float64
	tie       uint64    // orders nodes with equal scores
	luck      float64   // see [Rules.NearTie]
	volumes   float64   // as in [Curve]
	shortfall api.Bytes // see [Shortfall]
}

// compare is negative if o wins against p, and positive if it loses.
func (o offer) compare(p offer) int {
	switch {
	case o.volumes != p.volumes:
		return cmp.Compare(p.volumes, o.volumes)
	case o.shortfall != p.shortfall:
		return cmp.Compare(o.shortfall, p.shortfall)
	case o.score+o.luck != p.score+p.luck:
		return cmp.Compare(p.score+p.luck, o.score+o.luck)
	}
	return cmp.Or(cmp.Compare(o.tie, p.tie), cmp.Compare(o.node, p.node))
}

// Clauses for [api.SheetRow.Outranked].
const (
	lacksVolumes  = "which lacks the job's volumes"
	shortOfMemory = "which is low on memory"
)

// outranks returns a clause that says why p loses against o whatever their scores, or "".
func (o offer) outranks(p offer) string {
	switch {
	case o.volumes > p.volumes:
		return lacksVolumes
	case o.shortfall < p.shortfall:
		return shortOfMemory
	case o.score < p.score && o.compare(p) < 0:
		return "which scored about the same"
	}
	return ""
}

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
			first.luck = rules.luck(tie)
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

// before reports whether zone z should get the next slot rather than o. Existing volumes decide first, then fewer instances, then the
// better offer. Both zones must have an offer.
func (z *zoneOffers) before(o *zoneOffers) bool {
	if z.instances != o.instances && z.curves[0].volumes == o.curves[0].volumes {
		return z.instances < o.instances
	}
	return z.curves[0].compare(o.curves[0].offer) < 0
}

// placeBeside gives slot to the node with the best next score in the zone with fewest instances. It
// passes over barred nodes, and those whose offers are in avoid.
func (a *allocation) placeBeside(slot int, avoid []offer) (Placement, bool) {
	barred := a.rules.Barred[slot]
	isExcluded := func(node api.NodeID) bool {
		return slices.Contains(barred, node) || slices.ContainsFunc(avoid, func(o offer) bool { return o.node == node })
	}
	next := func() (best *zoneOffers) {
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
	zone := next()
	if zone == nil {
		return Placement{}, false
	}

	winner := heap.Pop(&zone.curves).(*curveHead)
	p := Placement{Slot: slot, Node: winner.node, Score: winner.score, Overfills: winner.shortfall > 0}
	if second := next(); second != nil {
		p.RunnerUp, p.RunnerUpScore = second.curves[0].node, second.curves[0].score
		p.Outranked = winner.outranks(second.curves[0].offer)
	}

	zone.instances++
	if len(winner.rest) > 0 {
		winner.score, winner.rest = winner.rest[0], winner.rest[1:]
		winner.spare -= a.rules.Size
		winner.shortfall = Shortfall(a.rules.Size, winner.spare)
		zone.passed = append(zone.passed, winner)
	}
	return p, true
}

// restore puts back what was taken off the heaps for one slot.
func (a *allocation) restore() {
	for _, z := range a.zones {
		for _, h := range z.passed {
			heap.Push(&z.curves, h)
		}
		z.passed = z.passed[:0]
	}
}

// placeStopFirst gives slot to the best node that would stop its own old instance for it.
func (a *allocation) placeStopFirst(slot int) (Placement, bool) {
	p := Placement{Slot: slot, StopFirst: true}
	for _, o := range slices.SortedFunc(slices.Values(a.stopFirstOffers[slot]), offer.compare) {
		switch {
		case slices.Contains(a.rules.Barred[slot], o.node):
		case p.Node == "":
			p.Node, p.Score = o.node, o.score
		case p.RunnerUp == "":
			p.RunnerUp, p.RunnerUpScore = o.node, o.score
		}
	}
	return p, p.Node != ""
}

// curveHead is what is left of a node's curve.
type curveHead struct {
	offer
	rest  []float64 // scores of the instances after the next one
	spare api.Bytes // before the next instance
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

// tieBreak returns a number by which nodes are ordered. Each seed gives another order.
func tieBreak(seed uint64, node api.NodeID) uint64 {
	h := fnv.New64a()
	h.Write([]byte(node)) // never fails
	h.Write(binary.LittleEndian.AppendUint64(nil, seed))
	x := h.Sum64() // FNV mixes its last bytes badly, so finish as murmur3 does
	x = (x ^ x>>33) * 0xff51afd7ed558ccd
	x = (x ^ x>>33) * 0xc4ceb9fe1a85ec53
	return x ^ x>>33
}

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
	TaskSize  api.Bytes // as in [Call]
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

// Allocate assigns each slot to the node with the best offer, and omits the slots that no node can take. Slots are tried
// in the given order, and placements are returned in the order in which they were decided.
//
// Offers are ranked by existing volumes, then by zone (see [Rules.Instances]), then by spare memory, and finally by score.
// The running time is O((slots + nodes) log nodes), multiplied by the number of zones if [Rules.Instances] is set.
func Allocate(slots []int, curves []Curve, rules Rules) []Placement {
	alloc := newAllocation(curves, rules)
	placed := make([]Placement, 0, len(slots))

	// First avoid the nodes that may have to stop their old instance of the slot.
	var unplaced []int
	for _, slot := range slots {
		avoided := alloc.stopFirstOffers[slot]
		if placement, ok := alloc.placeWithoutStopping(slot, avoided); ok {
			placed = append(placed, placement)
		} else {
			unplaced = append(unplaced, slot)
		}
	}

	// Next, avoid no node: the task may fit beside its old instance.
	var needStop []int
	for _, slot := range unplaced {
		if placement, ok := alloc.placeWithoutStopping(slot, nil); ok {
			placed = append(placed, placement)
		} else {
			needStop = append(needStop, slot)
		}
	}

	// Stopping the old instance first causes downtime, so it is the last resort.
	for _, slot := range needStop {
		if placement, ok := alloc.placeStopFirst(slot); ok {
			placed = append(placed, placement)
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
	nodes     curveHeap
	setAside  []*nodeOffers // curves removed from the heap while one slot is placed; see restore
}

// offer is a node's score for the next instance.
type offer struct {
	node        api.NodeID
	score       float64
	tie         uint64    // orders nodes with equal scores
	bonus       float64   // random bonus; see [Rules.NearTie]
	volumeShare float64   // as in [Curve]
	shortfall   api.Bytes // see [Shortfall]
}

// compare returns a negative number if this offer is better than the other, and a positive number if it is worse. More existing volumes
// win, then a smaller memory shortfall, then a higher score.
func (o offer) compare(other offer) int {
	if o.volumeShare != other.volumeShare {
		return cmp.Compare(other.volumeShare, o.volumeShare)
	}
	if o.shortfall != other.shortfall {
		return cmp.Compare(o.shortfall, other.shortfall)
	}

	ownScore := o.score + o.bonus
	otherScore := other.score + other.bonus
	if ownScore != otherScore {
		return cmp.Compare(otherScore, ownScore)
	}

	if o.tie != other.tie {
		return cmp.Compare(o.tie, other.tie)
	}
	return cmp.Compare(o.node, other.node)
}

// Clauses for [api.SheetRow.Outranked].
const (
	lacksVolumes  = "which lacks the job's volumes"
	shortOfMemory = "which is low on memory"
)

// explainWinOver tells users why this offer beat the loser, in a clause that follows the losing node's name. It returns ""
// if the score decided.
func (o offer) explainWinOver(loser offer) string {
	if o.volumeShare > loser.volumeShare {
		return lacksVolumes
	}
	if o.shortfall < loser.shortfall {
		return shortOfMemory
	}

	wonByRandomBonus := o.score < loser.score && o.compare(loser) < 0
	if wonByRandomBonus {
		return "which scored about the same"
	}
	return ""
}

// newAllocation indexes the nodes' offers: regular offers by zone, and stop-first offers by slot.
func newAllocation(curves []Curve, rules Rules) *allocation {
	bySlot := map[int][]offer{}
	for _, curve := range curves {
		for _, scored := range curve.StopFirst {
			stopFirst := offer{node: curve.Node, score: scored.Score, tie: tieBreak(rules.Seed, curve.Node)}
			bySlot[scored.Slot] = append(bySlot[scored.Slot], stopFirst)
		}
	}
	return &allocation{rules: rules, zones: groupByZone(curves, rules), stopFirstOffers: bySlot}
}

// groupByZone builds a heap of offers for each zone, with the best offer on top.
func groupByZone(curves []Curve, rules Rules) []*zoneOffers {
	var zones []*zoneOffers
	byName := map[string]*zoneOffers{}
	for _, curve := range curves {
		if len(curve.Scores) == 0 {
			continue
		}

		name := rules.zoneOf(curve)
		zone := byName[name]
		if zone == nil {
			zone = &zoneOffers{instances: rules.Instances[name]}
			byName[name] = zone
			zones = append(zones, zone)
		}
		zone.nodes = append(zone.nodes, newNodeOffers(curve, rules))
	}

	for _, zone := range zones {
		heap.Init(&zone.nodes)
	}
	return zones
}

// zoneOf returns the zone in which a node competes. If instances are not counted by zone, all nodes share the zone "".
func (r Rules) zoneOf(curve Curve) string {
	if r.Instances == nil {
		return ""
	}
	return curve.Zone
}

// before reports whether this zone should get the next slot in preference to the other zone. Existing volumes decide first, then the
// lower instance count, then the better offer. Both zones must have an offer left.
func (z *zoneOffers) before(other *zoneOffers) bool {
	ownBest := z.nodes[0]
	otherBest := other.nodes[0]
	if ownBest.volumeShare == otherBest.volumeShare && z.instances != other.instances {
		return z.instances < other.instances
	}
	return ownBest.compare(otherBest.offer) < 0
}

// popBest removes the zone's best offer from the heap and returns it.
func (z *zoneOffers) popBest() *nodeOffers { return heap.Pop(&z.nodes).(*nodeOffers) }

// placeWithoutStopping picks the best node that can run the task without stopping anything. It skips the nodes in avoided,
// and returns false if no node remains.
func (a *allocation) placeWithoutStopping(slot int, avoided []offer) (Placement, bool) {
	defer a.restore() // puts back the offers that are set aside below

	zone := a.bestZone(slot, avoided)
	if zone == nil {
		return Placement{}, false
	}
	winner := zone.popBest()
	placement := Placement{Slot: slot, Node: winner.node, Score: winner.score, Overfills: winner.shortfall > 0}

	// With the winner removed, the best offer is the runner-up.
	if nextZone := a.bestZone(slot, avoided); nextZone != nil {
		runnerUp := nextZone.nodes[0].offer
		placement.RunnerUp = runnerUp.node
		placement.RunnerUpScore = runnerUp.score
		placement.Outranked = winner.explainWinOver(runnerUp)
	}

	zone.instances++

	// The winner competes for the next slot with its next score.
	if len(winner.laterScores) > 0 {
		winner.advance(a.rules.TaskSize)
		zone.setAside = append(zone.setAside, winner)
	}
	return placement, true
}

// bestZone returns the zone that should get the task, or nil if no node can take it. Barred and avoided nodes are moved
// from the top of each zone's heap to setAside, so the zone's first node is usable.
func (a *allocation) bestZone(slot int, avoided []offer) *zoneOffers {
	barred := a.rules.Barred[slot]

	var best *zoneOffers
	for _, zone := range a.zones {
		for len(zone.nodes) > 0 && isExcluded(zone.nodes[0].node, barred, avoided) {
			zone.setAside = append(zone.setAside, zone.popBest())
		}
		if len(zone.nodes) == 0 {
			continue
		}

		if best == nil || zone.before(best) {
			best = zone
		}
	}
	return best
}

// isExcluded reports whether the node is barred, or has made one of the avoided offers.
func isExcluded(node api.NodeID, barred []api.NodeID, avoided []offer) bool {
	if slices.Contains(barred, node) {
		return true
	}
	return slices.ContainsFunc(avoided, func(o offer) bool { return o.node == node })
}

// restore pushes the curves that placeWithoutStopping set aside back onto their heaps.
func (a *allocation) restore() {
	for _, zone := range a.zones {
		for _, head := range zone.setAside {
			heap.Push(&zone.nodes, head)
		}
		zone.setAside = zone.setAside[:0]
	}
}

// placeStopFirst picks the best of the nodes that must stop the task's old instance before they can start the new one. It
// returns false if there is no such node.
func (a *allocation) placeStopFirst(slot int) (Placement, bool) {
	var offers []offer
	for _, candidate := range a.stopFirstOffers[slot] {
		if !slices.Contains(a.rules.Barred[slot], candidate.node) {
			offers = append(offers, candidate)
		}
	}
	if len(offers) == 0 {
		return Placement{}, false
	}

	slices.SortFunc(offers, offer.compare)
	placement := Placement{Slot: slot, Node: offers[0].node, Score: offers[0].score, StopFirst: true}
	if len(offers) > 1 {
		placement.RunnerUp = offers[1].node
		placement.RunnerUpScore = offers[1].score
	}
	return placement, true
}

// nodeOffers is a node's next offer, together with its remaining scores.
type nodeOffers struct {
	offer
	laterScores []float64 // scores of the instances after the next one
	spare       api.Bytes // the node's spare memory before the next instance is placed
}

// newNodeOffers prepares a node's scores for allocation, starting at the offer for its first task. The curve must have at
// least one score.
func newNodeOffers(curve Curve, rules Rules) *nodeOffers {
	tie := tieBreak(rules.Seed, curve.Node)
	first := offer{
		node:        curve.Node,
		score:       curve.Scores[0],
		tie:         tie,
		bonus:       rules.tieBreakBonus(tie),
		volumeShare: curve.Volumes,
		shortfall:   Shortfall(rules.TaskSize, curve.Spare),
	}
	return &nodeOffers{offer: first, laterScores: curve.Scores[1:], spare: curve.Spare}
}

// advance moves on to the node's next score after the node has won a task of the given size.
func (h *nodeOffers) advance(taskSize api.Bytes) {
	h.score = h.laterScores[0]
	h.laterScores = h.laterScores[1:]
	h.spare -= taskSize
	h.shortfall = Shortfall(taskSize, h.spare)
}

// curveHeap has the best next score on top.
type curveHeap []*nodeOffers

func (h curveHeap) Len() int { return len(h) }

func (h curveHeap) Less(i, j int) bool { return h[i].compare(h[j].offer) < 0 }

func (h curveHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

// Push implements [heap.Interface].
func (h *curveHeap) Push(x any) { *h = append(*h, x.(*nodeOffers)) }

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

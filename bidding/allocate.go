package bidding

import (
	"cmp"
	"container/heap"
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
	NoNetwork bool        // as in [Candidate]
	GroupCopy bool        // likewise

	Interrupts bool // as in [Bid]
}

// standing returns the node's standing for its next task.
func (c Curve) standing(rules Rules) Standing {
	standing := Standing{Volumes: c.Volumes, NoNetwork: c.NoNetwork, GroupCopy: c.GroupCopy, Shortfall: Shortfall(rules.TaskSize, c.Spare)}
	standing.Interrupts = c.Interrupts
	return rules.Spread.count(standing, c.Node, c.Zone)
}

// SlotScore is the score of one slot.
type SlotScore struct {
	Slot  int
	Score float64
}

// Rules restrict an allocation.
type Rules struct {
	Seed      uint64               // orders nodes with equal scores; each auction has its own
	Barred    map[int][]api.NodeID // by slot: nodes that must not get it
	Spread    Spread               // where the job's other tasks are
	StopFirst bool                 // as in [Lot]
	TaskSize  api.Bytes            // as in [Call]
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

	standing  Standing  // the winner's
	decidedBy criterion // what ranked the winner before the runner-up
}

// Allocate assigns each slot to the node with the best offer, and omits the slots that no node can take. Slots are tried
// in the given order, and placements are returned in the order in which they were decided.
//
// Offers are ranked by [Standing.Compare], and then by score. The running time is O((slots + nodes) log nodes), multiplied
// by the number of zones.
func Allocate(slots []int, curves []Curve, rules Rules) []Placement {
	alloc := newAllocation(curves, rules)
	placed := make([]Placement, 0, len(slots))

	// First avoid the nodes that may have to stop their old instance of the slot.
	var unplaced []int
	for _, slot := range slots {
		if placement, ok := alloc.placeAvoidingOldNode(slot); ok {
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

// zoneOffers holds the offers of the nodes in one zone, or of all nodes that are in none. A task that one of them wins
// does not change the order of the others.
type zoneOffers struct {
	nodes    curveHeap
	setAside []*nodeOffers // curves removed from the heap while one slot is placed; see restore
}

// newAllocation indexes the nodes' offers: regular offers by zone, and stop-first offers by slot.
func newAllocation(curves []Curve, rules Rules) *allocation {
	rules.Spread = rules.Spread.clone()

	bySlot := map[int][]offer{}
	for _, curve := range curves {
		// The new instance gets the memory of the old one, so only a node without any spare memory is short of it.
		standing := curve.standing(rules)
		if curve.Spare > 0 {
			standing.Shortfall = 0
		}

		for _, scored := range curve.StopFirst {
			tie := tieBreak(rules.Seed, curve.Node)
			stopFirst := offer{node: curve.Node, zone: curve.Zone, standing: standing, score: scored.Score, tie: tie}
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

		name := ""
		if rules.Spread.isZone(curve.Zone) {
			name = curve.Zone
		}
		zone := byName[name]
		if zone == nil {
			zone = &zoneOffers{}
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

// current returns the offer with the counts of tasks after the placements so far.
func (a *allocation) current(o offer) offer {
	o.standing = a.rules.Spread.count(o.standing, o.node, o.zone)
	return o
}

// bestOf returns the best offer of a zone, which must have one left.
func (a *allocation) bestOf(zone *zoneOffers) offer { return a.current(zone.nodes[0].offer) }

// popBest removes the zone's best offer from the heap and returns it.
func (z *zoneOffers) popBest() *nodeOffers { return heap.Pop(&z.nodes).(*nodeOffers) }

// placeAvoidingOldNode picks the best node that would not have to stop an old instance of the slot. Keeping the tasks apart
// takes precedence, unless it adds downtime.
func (a *allocation) placeAvoidingOldNode(slot int) (Placement, bool) {
	avoided := a.stopFirstOffers[slot]
	inPlace := a.rankStopFirst(slot)
	if !a.rules.Spread.Apart || len(inPlace) == 0 {
		return a.placeWithoutStopping(slot, avoided)
	}

	var elsewhere *offer
	if zone := a.bestZone(slot, avoided); zone != nil {
		best := a.bestOf(zone)
		elsewhere = &best
	}
	a.restore()

	// A task that stops first wherever it goes leaves its node only for one that ranks higher.
	if a.rules.StopFirst && (elsewhere == nil || inPlace[0].standing.Compare(elsewhere.standing) <= 0) {
		placement, ok := a.placeStopFirst(slot)
		if elsewhere != nil {
			placement.noteRunnerUp(*elsewhere)
			placement.Outranked = cmp.Or(outrankedClauses[placement.decidedBy], "which does not run the old task")
		}
		return placement, ok
	}

	if elsewhere != nil && inPlace[0].standing.Compare(elsewhere.standing) < 0 {
		avoided = nil // the task may fit beside its old instance
	}
	return a.placeWithoutStopping(slot, avoided)
}

// placeWithoutStopping picks the best node that can run the task without stopping anything. It skips the nodes in avoided,
// and returns false if no node remains.
func (a *allocation) placeWithoutStopping(slot int, avoided []offer) (Placement, bool) {
	defer a.restore() // puts back the offers that are set aside below

	zone := a.bestZone(slot, avoided)
	if zone == nil {
		return Placement{}, false
	}
	winner := zone.popBest()
	placement := a.current(winner.offer).placement(slot)

	// With the winner removed, the best offer is the runner-up.
	if nextZone := a.bestZone(slot, avoided); nextZone != nil {
		placement.noteRunnerUp(a.bestOf(nextZone))
	}

	a.rules.Spread.add(winner.node, winner.zone)

	// The winner competes for the next slot with its next score.
	if len(winner.laterScores) > 0 {
		winner.advance(a.rules)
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

		if best == nil || a.bestOf(zone).compare(a.bestOf(best)) < 0 {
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
	offers := a.rankStopFirst(slot)
	if len(offers) == 0 {
		return Placement{}, false
	}

	winner := offers[0]
	placement := winner.placement(slot)
	placement.StopFirst = true
	if len(offers) > 1 {
		placement.noteRunnerUp(offers[1])
	}

	// The task also counts against the node's regular offers.
	a.rules.Spread.add(winner.node, winner.zone)
	for _, zone := range a.zones {
		if i := slices.IndexFunc(zone.nodes, func(n *nodeOffers) bool { return n.node == winner.node }); i >= 0 {
			zone.nodes[i].recount(a.rules.Spread)
			heap.Fix(&zone.nodes, i)
		}
	}
	return placement, true
}

// rankStopFirst returns the usable offers to stop the slot's old instance first, best first.
func (a *allocation) rankStopFirst(slot int) []offer {
	var offers []offer
	for _, candidate := range a.stopFirstOffers[slot] {
		if !slices.Contains(a.rules.Barred[slot], candidate.node) {
			offers = append(offers, a.current(candidate))
		}
	}
	slices.SortFunc(offers, offer.compare)
	return offers
}

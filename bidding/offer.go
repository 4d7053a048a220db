package bidding

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"

	"github.com/exitae337/orchestergo/api"
)

// This file has the offers that [Allocate] chooses from.

// offer is a node's score for the next instance.
type offer struct {
	node     api.NodeID
	zone     string
	standing Standing
	score    float64
	tie      uint64  // orders nodes with equal scores
	bonus    float64 // random bonus; see [Rules.NearTie]
}

// compare returns a negative number if this offer is better than the other, and a positive number if it is worse.
func (o offer) compare(other offer) int {
	if order := o.standing.Compare(other.standing); order != 0 {
		return order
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

// placement gives the slot to the offer's node.
func (o offer) placement(slot int) Placement {
	return Placement{Slot: slot, Node: o.node, Score: o.score, Overfills: o.standing.Shortfall > 0, standing: o.standing}
}

// noteRunnerUp records the next best offer, and why it lost.
func (p *Placement) noteRunnerUp(loser offer) {
	p.RunnerUp = loser.node
	p.RunnerUpScore = loser.score
	_, p.decidedBy = p.standing.decide(loser.standing)
	p.Outranked = outrankedClauses[p.decidedBy]

	wonByRandomBonus := p.decidedBy == byScore && p.Score < loser.score
	if wonByRandomBonus {
		p.Outranked = "which scored about the same"
	}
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
		node:     curve.Node,
		score:    curve.Scores[0],
		tie:      tie,
		bonus:    rules.tieBreakBonus(tie),
		zone:     curve.Zone,
		standing: curve.standing(rules),
	}

	offers := &nodeOffers{offer: first, laterScores: curve.Scores[1:], spare: curve.Spare}
	offers.recount(rules.Spread)
	return offers
}

// advance moves on to the node's next score after the node has won a task.
func (h *nodeOffers) advance(rules Rules) {
	h.score = h.laterScores[0]
	h.laterScores = h.laterScores[1:]
	h.spare -= rules.TaskSize
	h.standing.Shortfall = Shortfall(rules.TaskSize, h.spare)
	h.recount(rules.Spread)
}

// recount updates the node's own count of tasks. The zone's counts are left out, because they change while the node is in
// the heap; [allocation.current] adds them.
func (h *nodeOffers) recount(spread Spread) {
	h.standing.NodeTasks = spread.Standing(h.node, h.zone).NodeTasks
	h.standing.ZoneTasks = 0
	h.standing.LabelTasks = 0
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

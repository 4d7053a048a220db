package rebalance

import (
	"cmp"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// A bid is the score of a node for one task.
type bid struct {
	accepts  bool // false if the node refuses; with the weights of an experiment, a node that accepts can score 0
	score    float64
	standing bidding.Standing // its Shortfall is set only in job.currentBids
	version  int              // the node's version when the bid was computed
}

// A bidCacheKey is the cache key for bids on a moving task. Bids depend only on the zone that the task leaves and on its size.
type bidCacheKey struct {
	zone string
	size api.Bytes
}

// bestMoveOf returns the move of the task from its source node to the node with enough memory that an auction would choose.
// If all such nodes rank below the source, the move's To field is empty.
func (j *job) bestMoveOf(t task, source *node) Move {
	current := j.currentBid(t, source)
	move := Move{
		Key:       j.Slot(t.slot),
		Epoch:     t.epoch,
		From:      source.ID,
		FromScore: current.score,
		Relief:    current.standing.Shortfall,
	}

	best := bid{standing: current.standing}
	for i, offer := range j.offersFor(t, source) {
		target := j.targets[i]
		if target == source || !offer.accepts || target.shortfall(t.size) > 0 {
			continue
		}
		if cmp.Or(offer.standing.Compare(best.standing), cmp.Compare(best.score, offer.score)) < 0 {
			best = offer
			move.To = target.ID
			move.ToScore = offer.score
		}
	}

	move.Spreads = move.Relief == 0 && best.standing.Compare(current.standing) < 0
	return move
}

// currentBid scores the node that runs the task now, for comparison with the nodes that it could move to. The result is
// cached until the node changes.
func (j *job) currentBid(t task, source *node) bid {
	if cached := j.currentBids[t.slot]; cached.version == source.version {
		return cached
	}

	// Take the task off the node for a moment, to score the node as if the task were being placed again.
	j.removeTask(source, t)
	current := j.bidOf(source, t)
	current.standing.Shortfall = source.shortfall(t.size)
	j.addTask(source, t)

	j.currentBids[t.slot] = current
	return current
}

// offersFor scores each node that the task could move to, in the order of j.targets. The entry for the source node is not
// updated. Each score is cached until its node changes.
func (j *job) offersFor(t task, source *node) []bid {
	key := bidCacheKey{zone: source.ZoneOf(j.Job), size: t.roughSize()}
	if j.offers[key] == nil {
		j.offers[key] = make([]bid, len(j.targets))
	}

	offers := j.offers[key]
	for i, target := range j.targets {
		isStale := offers[i].version != target.version
		if isStale && target != source {
			offers[i] = j.offerOf(target, source, t)
		}
	}
	return offers
}

// offerOf returns the target node's bid for a task that would leave the source node.
func (j *job) offerOf(target, source *node, t task) bid {
	// Leave the moving task out of the counts while scoring.
	j.adjustCounts(source, -1)
	defer j.adjustCounts(source, 1)
	return j.bidOf(target, t)
}

// bidOf returns the node's bid for one more task of the job, assuming that the node has the image and is not starting other tasks. The
// score is 0 if the node refuses.
func (j *job) bidOf(n *node, t task) bid {
	bidder := bidding.Bidder{
		ID:         n.ID,
		Drivers:    map[string]string{j.Spec.Driver: ""}, // "" means that the driver works
		Allow:      n.Allow,
		Zone:       n.ZoneOf(j.Job),
		HasImage:   true,
		UsingGPUs:  n.usingGPUs,
		MaxPerNode: j.Spec.MaxPerNode,
		Apart:      j.apart,
		Ledger:     n.ledger,
		Use:        n.use,
	}
	if n.Record != nil {
		bidder.GPUs = n.Record.GPUs
	}

	call := bidding.Call{
		Wire:        wire.MaxVersion,
		Job:         j.Spec,
		Incarnation: j.Incarnation(),
		Slots:       []int{t.slot},
		Siblings:    j.siblings,
		Zones:       j.zones,
		TaskSize:    t.roughSize(),
		Weights:     j.weights,
	}
	call.Job.Ports = nil // ingress ports reserve nothing on a node, and tasks with other ports never move

	result := bid{standing: call.Spread().Standing(n.ID, bidder.Zone), version: n.version}
	if scores := bidding.MakeBid(call, bidder).Scores; len(scores) > 0 {
		result.accepts = true
		result.score = scores[0]
	}
	return result
}

package bidding

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// When there are more than ShortlistBest+ShortlistRandom nodes, only the ShortlistBest that
// look best are asked, and ShortlistRandom others, in case gossip is wrong about them.
const (
	ShortlistBest   = 16
	ShortlistRandom = 2
	shortlistMore   = 256 // how many further nodes an auction may ask in later rounds
)

// Candidate is a node as gossip describes it.
type Candidate struct {
	ID          api.NodeID
	Name        string
	Alive       bool
	State       string // as in [api.NodeStatus]; only a node that is "ready" is asked
	Cordoned    bool   // it takes no new tasks
	Capacity    api.Resources
	Free        api.Resources // may be seconds old
	Preemptible api.Resources // the resources of the tasks that the job may preempt
	Use         Use           // as recorded in the table
	Tasks       int
	Unsuitable  string // why it cannot run the job, whatever its state and capacity; "" if it can
	Zone        string // as in [Bidder]
	NoNetwork   bool   // the job needs a task network, and the node has none
	NotApart    bool   // the table shows another job of the anti-affinity group, so the node will probably refuse
	GroupCopy   bool   // the node has a volume copy of such a job
}

// Shortlist chooses the nodes to ask for bids, and gives a reason for each node that is not asked. The function rnd
// returns random numbers in [0,1).
//
// The choice relies on gossip, which can be out of date. The third result therefore lists, best first, more nodes to ask
// if slots stay open.
func Shortlist(call Call, all []Candidate, rnd func() float64) (ask []Candidate, notAsked []api.NotAsked, fallbacks []Candidate) {
	eligible, notAsked := filterEligible(&call.Job, all)
	if shouldAskAll(&call.Job, len(eligible)) {
		return eligible, notAsked, nil
	}

	// Take the best nodes, and a few random ones in case gossip is wrong about them.
	ranked := rankByGossip(&call, eligible, rnd)
	bestCount := howManyToAsk(&call, ranked)
	randomCount := moveRandomToFront(ranked[bestCount:], rnd)
	count := bestCount + randomCount

	ask = make([]Candidate, count)
	for i, node := range ranked[:count] {
		ask[i] = *node
	}

	why := fmt.Sprintf("not among the %d best candidates", count)
	for _, node := range ranked[count:] {
		notAsked = append(notAsked, node.notAsked(why))
		if len(fallbacks) < shortlistMore && node.mayFitByPreempting(&call) {
			fallbacks = append(fallbacks, *node)
		}
	}
	return ask, notAsked, fallbacks
}

// filterEligible returns the nodes that can run a task of the job, and a reason for each of the others.
func filterEligible(job *api.Job, all []Candidate) ([]Candidate, []api.NotAsked) {
	eligible := make([]Candidate, 0, len(all))
	notAsked := make([]api.NotAsked, 0, len(all))

	for i := range all {
		node := &all[i]
		if why := node.whyIneligible(); why != "" {
			notAsked = append(notAsked, node.notAsked(why))
			continue
		}
		if why := node.whyTooSmall(job); why != "" {
			entry := node.notAsked(why)
			entry.Code = CodeNoRoom
			notAsked = append(notAsked, entry)
			continue
		}
		eligible = append(eligible, *node)
	}
	return eligible, notAsked
}

// shouldAskAll reports whether every eligible node is asked for a bid, instead of only the best ones.
func shouldAskAll(job *api.Job, eligibleNodes int) bool {
	if eligibleNodes <= ShortlistBest+ShortlistRandom {
		return true
	}

	// Gossip does not show which node has a specific host address.
	if needsAddress(*job) {
		return true
	}

	// If the job is spread over a label, the best nodes may all share one value.
	return job.SpreadOver != ""
}

// moveRandomToFront moves up to [ShortlistRandom] random nodes to the front of the list, and returns how many it moved.
func moveRandomToFront(nodes []*Candidate, rnd func() float64) int {
	count := min(ShortlistRandom, len(nodes))
	for i := range count {
		j := i + randomIndex(len(nodes)-i, rnd)
		nodes[i], nodes[j] = nodes[j], nodes[i]
	}
	return count
}

// randomIndex returns a random integer in [0,n).
func randomIndex(n int, rnd func() float64) int { return min(n-1, int(rnd()*float64(n))) }

// howManyToAsk returns how many of the best nodes to ask for bids. Together they should appear to have capacity for twice
// the number of tasks. If the tasks stay apart, there should also be a node for each.
func howManyToAsk(call *Call, ranked []*Candidate) int {
	wanted := 2 * len(call.Slots)
	apart := call.Spread().Apart

	// These count the instances that fit on the nodes taken so far.
	var fitByReservation, fitByMemoryUse int
	for count, next := range ranked {
		fitOnNext := next.countFittingByUse(call)

		if count >= ShortlistBest && fitByReservation >= wanted {
			// The reservations fit. Continue only while nodes or spare memory are short, and the next node has some memory.
			tooFewNodes := apart && count < len(call.Slots)
			nextHelps := (tooFewNodes || fitByMemoryUse < wanted) && fitOnNext != 0
			if !nextHelps {
				return count
			}
		}

		fitByReservation += next.countFittingByReservation(call)
		fitByMemoryUse += fitOnNext
	}
	return len(ranked)
}

// scoredCandidate is a candidate with its estimated standing and score.
type scoredCandidate struct {
	node     *Candidate
	full     bool // the task does not appear to fit
	standing Standing
	score    float64
	tie      int // random position that orders equal candidates
}

// compare orders candidates as their bids would be. Of equal ones, the node with fewer tasks comes first.
func (s scoredCandidate) compare(other scoredCandidate) int {
	return cmp.Or(
		FalseFirst(s.full, other.full),
		s.standing.Compare(other.standing),
		cmp.Compare(other.score, s.score),
		cmp.Compare(s.node.Tasks, other.node.Tasks),
		cmp.Compare(s.tie, other.tie),
	)
}

// rankByGossip returns the candidates sorted by their estimated bids, best first.
func rankByGossip(call *Call, all []Candidate, rnd func() float64) []*Candidate {
	spread := call.Spread()
	scored := make([]scoredCandidate, len(all))
	for i := range all {
		node := &all[i]
		full := !call.Job.Resources.Fits(node.Free) || node.maxNewInstances(call) == 0 || node.NotApart
		scored[i] = scoredCandidate{node: node, full: full}
		if !scored[i].full {
			scored[i].standing = node.estimateStanding(call, spread)
			scored[i].score = node.estimateScore(call)
		}
	}

	// Break ties by a shuffle, so that concurrent auctions do not all ask the same nodes.
	for i := len(scored) - 1; i > 0; i-- {
		j := randomIndex(i+1, rnd)
		scored[i], scored[j] = scored[j], scored[i]
	}
	for i := range scored {
		scored[i].tie = i
	}
	slices.SortFunc(scored, scoredCandidate.compare)

	// Let the zones take turns: rank each node as if the better nodes of its zone had won a task each.
	betterInZone := map[string]int{}
	for i, entry := range scored {
		if zone := entry.node.Zone; spread.isZone(zone) {
			scored[i].standing.ZoneTasks += betterInZone[zone]
			betterInZone[zone]++
		}
	}
	if len(betterInZone) > 0 {
		slices.SortFunc(scored, scoredCandidate.compare)
	}

	ranked := make([]*Candidate, len(scored))
	for i, entry := range scored {
		ranked[i] = entry.node
	}
	return ranked
}

// needsAddress reports whether the job publishes a port on an IP address that only some hosts have.
func needsAddress(job api.Job) bool {
	return slices.ContainsFunc(job.Ports, func(p api.Port) bool {
		_, specific := machineAddress(p)
		return specific
	})
}

// whyIneligible returns why the candidate cannot take a task of the job, or "" if it can.
func (c *Candidate) whyIneligible() string {
	switch {
	case !c.Alive:
		return string(api.NodeFailed)
	case c.State == "":
		return "not ready"
	case c.State != string(api.NodeReady):
		return c.State
	case c.Cordoned:
		return "is cordoned"
	}
	return c.Unsuitable
}

// whyTooSmall returns a reason if one task of the job exceeds the candidate's total capacity, and "" otherwise.
func (c *Candidate) whyTooSmall(job *api.Job) string {
	switch {
	case job.Resources.Memory > c.Capacity.Memory:
		return fmt.Sprintf("too small: %s of memory, %s needed", c.Capacity.Memory, job.Resources.Memory)
	case job.Resources.CPUs > c.Capacity.CPUs:
		return fmt.Sprintf("too small: %s cpus, %s needed", c.Capacity.CPUs, job.Resources.CPUs)
	}
	return ""
}

func (c *Candidate) notAsked(why string) api.NotAsked {
	return api.NotAsked{Node: c.ID, NodeName: c.Name, Reason: why, Free: c.Free, Capacity: c.Capacity}
}

// estimateStanding predicts a node's standing from gossip.
func (c *Candidate) estimateStanding(call *Call, spread Spread) Standing {
	standing := Standing{NoNetwork: c.NoNetwork, GroupCopy: c.GroupCopy, Shortfall: Shortfall(call.TaskSize, c.spareMemory())}
	return spread.count(standing, c.ID, c.Zone)
}

// estimateScore predicts a node's bid from gossip, to decide whether the node is worth asking. It considers only how full
// the node is, and how many of the job's tasks it runs.
func (c *Candidate) estimateScore(call *Call) float64 {
	input := c.fitnessInput(call)
	fit := call.Weights.of(fitTerm, fitWeight) * input.fit()
	siblings := call.Weights.of(siblingsTerm, siblingsWeight*input.spread()) * input.siblingsValue()
	return fit + siblings
}

// mayFitByPreempting reports whether a task appears to fit on the candidate if all preemptible tasks were stopped.
func (c *Candidate) mayFitByPreempting(call *Call) bool {
	emptied := *c
	emptied.Free = c.Free.Add(c.Preemptible)
	return emptied.countFittingByReservation(call) > 0
}

// countFittingByReservation estimates how many of the call's slots fit into the candidate's unreserved capacity.
func (c *Candidate) countFittingByReservation(call *Call) int {
	need := call.Job.Resources
	n := int64(c.maxNewInstances(call))
	if need.CPUs > 0 {
		n = min(n, int64(c.Free.CPUs/need.CPUs))
	}
	if need.Memory > 0 {
		n = min(n, int64(c.Free.Memory/need.Memory))
	}
	return int(max(0, n))
}

// maxNewInstances returns how many of the call's slots the candidate may get without exceeding the job's per-node limit.
func (c *Candidate) maxNewInstances(call *Call) int {
	limit := NodeLimit(call.Job.MaxPerNode, call.Job.Ports)
	allowed := max(0, limit-call.Siblings[c.ID])
	return min(len(call.Slots), allowed)
}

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
	ID            api.NodeID
	Name          string
	Alive         bool
	State         string // as in [api.NodeStatus]; only a node that is "ready" is asked
	Cordoned      bool   // it takes no new tasks
	Drivers       []string
	Allow         []string // the privileges that the node's owner grants to tasks
	Capacity      api.Resources
	Free          api.Resources // may be seconds old
	Preemptible   api.Resources // the resources of the tasks that the job may preempt
	Use           Use           // as recorded in the table
	Tasks         int
	VersionTooOld string // why its version of orch cannot run the job; "" if it can
	Misfit        string // which constraint of the job it does not meet; "" if it meets all
	Zone          string // as in [Bidder]
}

// Shortlist chooses the nodes to ask for bids, and gives a reason for each node that is not asked.
//
// It skips nodes that cannot run the task: nodes that are dead, not ready, cordoned, too small, excluded by a constraint, or missing a
// required driver or privilege. If few nodes remain, it asks them all. Otherwise it picks the best nodes according to gossip until they
// appear to have twice the needed capacity, and adds a few at random.
//
// All eligible nodes are asked if the job publishes a port on a specific host address, because gossip does not show which node has it.
// The same applies if the job is spread over a label, because the best nodes may all share one value.
//
// The function rnd returns random numbers in [0,1), which break ties. The third result lists, best first, the remaining nodes that
// appear to have free or preemptible capacity. Gossip can be out of date, so the auction falls back to these nodes if slots stay open.
func Shortlist(call Call, all []Candidate, rnd func() float64) (ask []Candidate, notAsked []api.NotAsked, more []Candidate) {
	needs := call.Job.Access().Needs()
	ask, notAsked = make([]Candidate, 0, len(all)), make([]api.NotAsked, 0, len(all))
	for i := range all {
		c := &all[i]
		if why := c.whyIneligible(&call.Job, needs); why != "" {
			notAsked = append(notAsked, c.notAsked(why))
		} else if why := c.tooSmall(&call.Job); why != "" {
			small := c.notAsked(why)
			small.Code = CodeNoRoom
			notAsked = append(notAsked, small)
		} else {
			ask = append(ask, *c)
		}
	}

	if len(ask) <= ShortlistBest+ShortlistRandom || needsAddress(call.Job) || call.Job.SpreadOver != "" {
		return ask, notAsked, nil
	}

	order := rankByGossip(&call, ask, rnd)
	n := howManyToAsk(&call, ask, order)

	// Add a few random nodes, in case gossip is wrong about them.
	for range min(ShortlistRandom, len(ask)-n) {
		other := n + min(len(ask)-n-1, int(rnd()*float64(len(ask)-n)))
		order[n], order[other] = order[other], order[n]
		n++
	}

	chosen := make([]Candidate, n)
	for i, at := range order[:n] {
		chosen[i] = ask[at]
	}

	why := fmt.Sprintf("not among the %d best candidates", n)
	for _, at := range order[n:] {
		notAsked = append(notAsked, ask[at].notAsked(why))

		// Estimate the node's capacity as if all preemptible tasks were stopped.
		emptied := ask[at]
		emptied.Free = emptied.Free.Add(emptied.Preemptible)
		if len(more) < shortlistMore && emptied.estimateInstances(&call) > 0 {
			more = append(more, ask[at])
		}
	}
	return chosen, notAsked, more
}

// howManyToAsk returns how many of the best candidates to ask, so that together they appear to have twice the capacity that the slots
// need. The order holds the candidates' indexes, best first. The target must be met by reservations, and also by actual memory use as
// long as the next candidate has spare memory.
func howManyToAsk(call *Call, all []Candidate, order []int) int {
	wanted := 2 * len(call.Slots)
	byReservation, byUse := 0, 0
	for n, at := range order {
		fits := all[at].estimateFitting(call)
		if n >= ShortlistBest && byReservation >= wanted && (byUse >= wanted || fits == 0) {
			return n
		}
		byReservation += all[at].estimateInstances(call)
		byUse += fits
	}
	return len(order)
}

// rankByGossip returns the candidates' indexes, sorted best first by their estimated scores. Ties go to the node with fewer tasks, and
// are then broken at random.
func rankByGossip(call *Call, all []Candidate, rnd func() float64) []int {
	type standing struct {
		at, tie int
		score   float64
	}
	ranks := make([]standing, len(all))
	for i := range all {
		ranks[i] = standing{at: i, score: all[i].estimateScore(call)}
	}

	// Shuffle, so that concurrent auctions do not all ask the same nodes.
	for i := len(ranks) - 1; i > 0; i-- {
		j := min(i, int(rnd()*float64(i+1)))
		ranks[i], ranks[j] = ranks[j], ranks[i]
	}
	for i := range ranks {
		ranks[i].tie = i
	}

	slices.SortFunc(ranks, func(x, y standing) int {
		return cmp.Or(cmp.Compare(y.score, x.score), all[x.at].Tasks-all[y.at].Tasks, x.tie-y.tie)
	})

	order := make([]int, len(ranks))
	for i, r := range ranks {
		order[i] = r.at
	}
	return order
}

// needsAddress reports whether the job publishes a port on an IP address that only some hosts have.
func needsAddress(job api.Job) bool {
	return slices.ContainsFunc(job.Ports, func(p api.Port) bool {
		_, specific := machineAddress(p)
		return specific
	})
}

// whyIneligible returns why the candidate cannot take a task of the job, or "" if it can. The privileges are the ones that the job
// requires.
func (c *Candidate) whyIneligible(job *api.Job, privileges []string) string {
	lacks := api.Lacks(privileges, c.Allow)
	switch {
	case !c.Alive:
		return string(api.NodeFailed)
	case c.State == "":
		return "not ready"
	case c.State != string(api.NodeReady):
		return c.State
	case c.Cordoned:
		return "is cordoned"
	case c.VersionTooOld != "":
		return c.VersionTooOld
	case !slices.Contains(c.Drivers, job.Driver):
		return "no driver " + job.Driver
	case lacks != "":
		return lacks
	case c.Misfit != "":
		return c.Misfit
	}
	return ""
}

// tooSmall returns a reason if one task of the job exceeds the candidate's total capacity, and "" otherwise.
func (c *Candidate) tooSmall(job *api.Job) string {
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

// estimateScore predicts the candidate's bid from gossiped data, using only the score terms "fit" and "siblings". A node that appears
// full gets -1. A node where the reservation fits but spare memory is short gets between -0.5 and 0.
func (c *Candidate) estimateScore(call *Call) float64 {
	used := c.Capacity.Sub(c.Free).Add(call.Job.Resources)
	if !used.Fits(c.Capacity) || c.maxNewInstances(call) == 0 {
		return -1
	}

	s := fitnessInput{job: &call.Job, capacity: c.Capacity, used: used, siblings: call.Siblings[c.ID]}
	if short := Shortfall(call.Size, c.spareMemory()); short > 0 {
		return -float64(short) / float64(2*call.Size)
	}
	if call.Size > 0 {
		s.unreserved = c.Use.total() + call.excess()
		s.busy = c.Use.CPUs
	}

	fitWeight := call.Weights.of(fitTerm, 2)
	siblingsWeight := call.Weights.of("siblings", 2*s.spread())
	if fitWeight+siblingsWeight == 0 {
		return 0
	}
	return (fitWeight*s.fit() + siblingsWeight*s.siblingsTerm()) / (fitWeight + siblingsWeight)
}

// estimateInstances estimates how many of the call's slots fit into the candidate's unreserved capacity.
func (c *Candidate) estimateInstances(call *Call) int {
	need := call.Job.Resources
	n := int64(c.maxNewInstances(call))
	if need.CPUs > 0 {
		n = min(n, int64(c.Free.CPUs/need.CPUs))
	}
	if need.Memory > 0 {
		n = min(n, int64(c.Free.Memory/need.Memory))
	}
	if len(call.Job.Ports) > 0 {
		// Only one task per node can bind the host ports.
		n = min(n, 1)
	}
	return int(max(0, n))
}

// maxNewInstances returns how many of the call's slots the candidate may get without exceeding the job's per-node limit.
func (c *Candidate) maxNewInstances(call *Call) int {
	if limit := call.Job.MaxPerNode; limit > 0 {
		return min(len(call.Slots), max(0, limit-call.Siblings[c.ID]))
	}
	return len(call.Slots)
}

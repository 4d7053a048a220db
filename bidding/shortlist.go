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
	Allow         []string // the special rights that its owner allows tasks
	Capacity      api.Resources
	Free          api.Resources // may be seconds old
	Preemptible   api.Resources // what the tasks have that it may stop for the job
	Use           Use           // by the table
	Tasks         int
	VersionTooOld string // why its version of orch cannot run the job; "" if it can
	Misfit        string // which constraint of the job it does not meet; "" if it meets all
	Zone          string // as in [Bidder]
}

// Shortlist chooses the nodes to ask for bids, and says of the others why they are not
// asked.
//
// It leaves out nodes that cannot take a task whatever they would bid: those that are dead,
// not ready, cordoned, without the driver or the rights that the job needs, smaller than one
// task, or excluded by a constraint. It asks all others while they are few. Otherwise it asks
// those that look best by gossip, until they seem to have twice the room that the slots need,
// and some others at random. If the job publishes a port on the address of one machine, it
// asks all, since gossip does not say who has the address. It also does so if the job is
// spread over a label, since the best may all have one value.
//
// rnd returns random numbers in [0,1). They choose the order of nodes that look equally
// good.
//
// more lists the nodes that are not asked but seem to have room or tasks to stop, the best first. An auction asks them if the
// others do not take all slots, since the gossiped figures of those may be out of date.
func Shortlist(call Call, all []Candidate, rnd func() float64) (ask []Candidate, notAsked []api.NotAsked, more []Candidate) {
	needs := call.Job.Access().Needs()
	ask, notAsked = make([]Candidate, 0, len(all)), make([]api.NotAsked, 0, len(all))
	for i := range all {
		c := &all[i]
		if why := c.whyNot(&call.Job, needs); why != "" {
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
		emptied := ask[at]
		emptied.Free = emptied.Free.Add(emptied.Preemptible)
		if len(more) < shortlistMore && emptied.estimateInstances(&call) > 0 {
			more = append(more, ask[at])
		}
	}
	return chosen, notAsked, more
}

// howManyToAsk returns how many candidates, taken in order, appear to have twice the capacity that the slots need. It counts by
// reservations, and also by memory in use as long as the next candidate has memory to spare.
func howManyToAsk(call *Call, all []Candidate, order []int) int {
	wanted := 2 * len(call.Slots)
	room, fitting := 0, 0
	for n, at := range order {
		fits := all[at].estimateFitting(call)
		if n >= ShortlistBest && room >= wanted && (fitting >= wanted || fits == 0) {
			return n
		}
		room += all[at].estimateInstances(call)
		fitting += fits
	}
	return len(order)
}

// rankByGossip returns the indexes of candidates, first those that look best. Of those that look equally good,
// nodes with fewer tasks come first, and then rnd decides.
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

// needsAddress reports whether job publishes a port on an address that only some machines
// have.
func needsAddress(job api.Job) bool {
	return slices.ContainsFunc(job.Ports, func(p api.Port) bool {
		_, some := machineAddress(p)
		return some
	})
}

// whyNot says why c cannot take a task of job now, or "" if it can. needs are the rights
// that the job needs.
func (c *Candidate) whyNot(job *api.Job, needs []string) string {
	lacks := api.Lacks(needs, c.Allow)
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

// tooSmall says why a task of job could never run on c, or "" if it could.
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

// estimateScore guesses what c would bid. It uses the terms "fit" and "siblings" only, and
// figures from gossip. Nodes that seem full come last, after those that the task would overfill.
func (c *Candidate) estimateScore(call *Call) float64 {
	used := c.Capacity.Sub(c.Free).Add(call.Job.Resources)
	if !used.Fits(c.Capacity) || c.maxNewInstances(call) == 0 {
		return -1
	}

	s := fitnessInput{job: &call.Job, capacity: c.Capacity, used: used, siblings: call.Siblings[c.ID]}
	if short := Shortfall(call.Size, c.spare()); short > 0 {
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

// estimateInstances guesses how many of the slots c has room for.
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
		n = min(n, 1)
	}
	return int(max(0, n))
}

// maxNewInstances returns how many slots of the call c may get without exceeding the job's maximum for each node.
func (c *Candidate) maxNewInstances(call *Call) int {
	if most := call.Job.MaxPerNode; most > 0 {
		return min(len(call.Slots), max(0, most-call.Siblings[c.ID]))
	}
	return len(call.Slots)
}

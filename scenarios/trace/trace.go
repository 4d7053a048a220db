// Package trace places the tasks of a real cluster with the code by which nodes bid, and compares that
// with rules that know everything or nothing. It is a pure function of the trace.
package trace

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
)

// A Node is a machine of the trace.
type Node struct {
	Name string
	Has  api.Resources
}

// A Task is a row of the trace: a service with one or more equal replicas.
type Task struct {
	Name     string
	Needs    api.Resources // for each replica
	Replicas int           // 0 means 1
}

func (t Task) replicas() int { return max(1, t.Replicas) }

// Config says how to place the tasks.
type Config struct {
	Pack    bool          // fill up one node after the other, instead of spreading the tasks
	Rate    int           // tasks a second
	Gossip  time.Duration // how old a node's knowledge of the others' free resources is
	Seed    uint64
	Weights bidding.Weights // for the rule Orch; nil is those of real nodes
}

// Share is how much of a resource is allocated, from 0 to 1.
type Share struct {
	FirstRefusal float64 `json:"first_refusal"` // when the first task finds no node
	Saturated    float64 `json:"saturated"`     // when no task of the trace finds a node any more
}

// The rules by which a task gets a node.
const (
	Orch    = "orch"     // an auction, as a cluster of orch holds it
	BestFit = "best fit" // the node on which fewest CPUs stay free; it knows all at any moment
	Random  = "random"   // any node that has room

	OrchWithMoves = "orch with moves" // Orch, and any task may move to make room for one that fits nowhere
)

// Result says how a rule has placed the tasks. The tasks of the trace repeat until none finds a node.
type Result struct {
	Rule      string           `json:"rule"`
	Allocated map[string]Share `json:"allocated"` // by "cpu" and "memory"
	Placed    int              `json:"placed"`
	Decisions int              `json:"decisions"`                     // how many tasks were tried, with those that found no node
	Calls     float64          `json:"calls_per_placement,omitempty"` // how many nodes were asked for a bid, per placed task
	Refusals  map[string]int   `json:"refusals,omitempty"`            // how often nodes refused to bid, by the code of the refusal
	// ServicesLost is how many services the worst failure of one node leaves without a replica, once each row has been placed once.
	ServicesLost int `json:"services_lost"`
	Moves        int `json:"moves,omitempty"` // how often a task was moved; all moves precede the first refusal
}

// cluster is how full the nodes are.
type cluster struct {
	nodes []Node
	used  []api.Resources
}

func (c *cluster) fits(i int, t Task) bool { return c.used[i].Add(t.Needs).Fits(c.nodes[i].Has) }

// shares returns how much of each resource is allocated.
func (c *cluster) shares() (cpus, memory float64) {
	var used, has api.Resources
	for i, n := range c.nodes {
		used, has = used.Add(c.used[i]), has.Add(n.Has)
	}
	return ratio(int64(used.CPUs), int64(has.CPUs)), ratio(int64(used.Memory), int64(has.Memory))
}

func ratio(part, whole int64) float64 {
	if whole == 0 {
		return 0
	}
	return math.Round(1e4*float64(part)/float64(whole)) / 1e4
}

// Place places the tasks on the nodes, again and again until none fits, by the rule with that name.
func Place(nodes []Node, tasks []Task, name string, cfg Config) Result {
	c := &cluster{nodes, make([]api.Resources, len(nodes))}
	r := Result{Rule: name, Allocated: map[string]Share{}}

	var place func(Task) []int // returns the index of the node of each replica that has found one
	var auctions *orch
	var moving *mover
	switch name {
	case OrchWithMoves:
		auctions = newOrch(nodes, cfg)
		moving = newMover(auctions)
		place = func(t Task) []int {
			winners := moving.place(r.Decisions, t)
			c.reserve(t, winners...) // only the sum over all nodes is read, which moves do not change
			return winners
		}
	case Orch:
		auctions = newOrch(nodes, cfg)
		place = func(t Task) []int {
			winners := auctions.place(r.Decisions, t)
			c.reserve(t, winners...)
			return winners
		}
	case BestFit:
		place = c.oneByOne(c.bestFit)
	default:
		rng := rand.New(rand.NewPCG(cfg.Seed, 1))
		place = c.oneByOne(func(t Task) int { return c.anyFit(t, rng) })
	}

	var first [2]float64
	refused := map[api.Resources]bool{} // what no node can take any more
	confined := make([]int, len(nodes)) // by node: the services of the first pass that run nowhere else
	for pass, placed := 0, true; placed; pass++ {
		placed = false
		for _, t := range tasks {
			if refused[t.Needs] || t.Needs == (api.Resources{}) { // any number of tasks that need nothing would fit
				continue
			}

			on := place(t)
			r.Decisions += t.replicas()
			r.Placed += len(on)
			placed = placed || len(on) > 0

			if pass == 0 && len(on) > 0 && slices.Min(on) == slices.Max(on) {
				confined[on[0]]++
				r.ServicesLost = max(r.ServicesLost, confined[on[0]])
			}

			if len(on) < t.replicas() {
				if len(refused) == 0 {
					first[0], first[1] = c.shares()
				}
				refused[t.Needs] = true
			}
		}

		if pass == 0 && moving != nil {
			r.ServicesLost = moving.servicesLost()
		}
	}

	cpus, memory := c.shares()
	r.Allocated["cpu"], r.Allocated["memory"] = Share{first[0], cpus}, Share{first[1], memory}
	if auctions != nil {
		r.Moves = auctions.moves
		r.Refusals = auctions.refusals
		r.Calls = math.Round(10*float64(auctions.calls)/float64(cmp.Or(r.Placed, 1))) / 10
	}
	return r
}

// reserve adds one replica of t to each of the nodes.
func (c *cluster) reserve(t Task, nodes ...int) {
	for _, i := range nodes {
		c.used[i] = c.used[i].Add(t.Needs)
	}
}

// oneByOne returns a function that places the replicas of a row with choose, which returns the index of a node or -1.
func (c *cluster) oneByOne(choose func(Task) int) func(Task) []int {
	return func(t Task) []int {
		var on []int
		for range t.replicas() {
			i := choose(t)
			if i < 0 {
				break
			}
			c.reserve(t, i)
			on = append(on, i)
		}
		return on
	}
}

// bestFit takes the node on which fewest CPUs stay free.
func (c *cluster) bestFit(t Task) int {
	best, left := -1, 2.0
	for i, n := range c.nodes {
		if !c.fits(i, t) {
			continue
		}
		free := n.Has.Sub(c.used[i]).Sub(t.Needs)
		if l := float64(free.CPUs) / float64(n.Has.CPUs); l < left {
			best, left = i, l
		}
	}
	return best
}

// anyFit takes any node that has room.
func (c *cluster) anyFit(t Task, rng *rand.Rand) int {
	var able []int
	for i := range c.nodes {
		if c.fits(i, t) {
			able = append(able, i)
		}
	}
	if len(able) == 0 {
		return -1
	}
	return able[rng.IntN(len(able))]
}

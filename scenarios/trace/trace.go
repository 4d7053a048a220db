// Package trace places the tasks of a real cluster with the code by which nodes bid, and compares that
// with rules that know everything or nothing. It is a pure function of the trace.
package trace

import (
	"cmp"
	"math"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// A Node is a machine of the trace.
type Node struct {
	Name string
	Has  api.Resources
}

// A Task is a task of the trace.
type Task struct {
	Name  string
	Needs api.Resources
}

// Config says how to place the tasks.
type Config struct {
	Pack   bool          // fill up one node after the other, instead of spreading the tasks
	Rate   int           // tasks a second
	Gossip time.Duration // how old a node's knowledge of the others' free resources is
	Seed   uint64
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
)

// Result says how a rule has placed the tasks. The tasks of the trace repeat until none finds a node.
type Result struct {
	Rule      string           `json:"rule"`
	Allocated map[string]Share `json:"allocated"` // by "cpu" and "memory"
	Placed    int              `json:"placed"`
	Decisions int              `json:"decisions"`                     // how many tasks were tried, with those that found no node
	Calls     float64          `json:"calls_per_placement,omitempty"` // how many nodes were asked for a bid, per placed task
	Refusals  map[string]int   `json:"refusals,omitempty"`            // how often nodes refused to bid, by the code of the refusal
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

// Place places the tasks on the nodes, again and again until none fits, by the rule with that name: Orch, BestFit or Random.
func Place(nodes []Node, tasks []Task, name string, cfg Config) Result {
	c := &cluster{nodes, make([]api.Resources, len(nodes))}
	r := Result{Rule: name, Allocated: map[string]Share{}}
	var choose func(Task) int // returns the index of a node, or -1
	var auctions *orch
	switch name {
	case Orch:
		auctions = newOrch(nodes, cfg)
		choose = func(t Task) int { return auctions.choose(r.Decisions, t) }
	case BestFit:
		choose = c.bestFit
	default:
		rng := rand.New(rand.NewPCG(cfg.Seed, 1))
		choose = func(t Task) int { return c.anyFit(t, rng) }
	}
	var first [2]float64
	refused := map[api.Resources]bool{} // what no node can take any more
	for placed := true; placed; {
		placed = false
		for _, t := range tasks {
			if refused[t.Needs] || t.Needs == (api.Resources{}) { // any number of tasks that need nothing would fit
				continue
			}
			i := choose(t)
			r.Decisions++
			if i < 0 {
				if len(refused) == 0 {
					first[0], first[1] = c.shares()
				}
				refused[t.Needs] = true
				continue
			}
			c.used[i] = c.used[i].Add(t.Needs)
			r.Placed++
			placed = true
		}
	}
	cpus, memory := c.shares()
	r.Allocated["cpu"], r.Allocated["memory"] = Share{first[0], cpus}, Share{first[1], memory}
	if auctions != nil {
		r.Refusals = auctions.refusals
		r.Calls = math.Round(10*float64(auctions.calls)/float64(cmp.Or(r.Placed, 1))) / 10
	}
	return r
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

// orch holds an auction for each task, as a node of orch does.
type orch struct {
	cfg      Config
	rng      *rand.Rand
	ledgers  []bidding.Ledger
	heard    []bidding.Candidate // the nodes as gossip describes them, with a delay
	past     []placement         // the latest ones, the oldest first; gossip has not told of them yet
	calls    int
	refusals map[string]int
	seq      bidding.Sequence
}

// placement is what a task takes of a node.
type placement struct {
	node  int
	needs api.Resources
}

// start is when all auctions begin: nothing takes time.
var start = time.Unix(0, 0)

func newOrch(nodes []Node, cfg Config) *orch {
	o := &orch{cfg: cfg, rng: rand.New(rand.NewPCG(cfg.Seed, 2)), refusals: map[string]int{}}
	for i, n := range nodes {
		o.ledgers = append(o.ledgers, bidding.NewLedger(n.Has, nil))
		o.heard = append(o.heard, bidding.Candidate{
			ID: api.NodeID(strconv.Itoa(i)), Name: n.Name, Alive: true,
			State: string(api.NodeReady), Drivers: []string{driver}, Capacity: n.Has, Free: n.Has,
		})
	}
	return o
}

const driver = "process"

func (o *orch) choose(at int, t Task) int {
	for len(o.past) > int(float64(o.cfg.Rate)*o.cfg.Gossip.Seconds()) {
		told := o.past[0]
		o.heard[told.node].Free = o.heard[told.node].Free.Sub(told.needs)
		o.past = o.past[1:]
	}
	job := api.NewJob()
	job.Name = "task" + strconv.Itoa(at)
	job.Driver = driver
	job.Resources = t.Needs
	job.Pack = o.cfg.Pack
	call := bidding.Call{Wire: wire.MaxVersion, Job: job, Incarnation: 1, Slots: []int{0}}
	lot := bidding.Lot{ID: job.Name, Call: call, Slots: []bidding.LotSlot{{Epoch: 1}}, Seed: o.rng.Uint64()}
	lot.Candidates, _, lot.More = bidding.Shortlist(call, o.heard, o.rng.Float64)
	auction := bidding.NewAuction(lot, &o.seq)
	for todo := auction.Start(start); len(todo) > 0; {
		e := todo[0]
		i, _ := strconv.Atoi(string(e.To)) // newOrch wrote it
		bidder := bidding.Bidder{ID: e.To, Drivers: map[string]string{driver: ""}, HasImage: true, MaxStarts: 1, Ledger: o.ledgers[i]}
		if e.Call != nil {
			bid := bidding.MakeBid(*e.Call, bidder)
			o.calls++
			if bid.Refusal != nil {
				o.refusals[bid.Refusal.Code]++
			}
			todo = append(todo[1:], auction.Bid(e.To, bid, nil, start)...)
			continue
		}
		o.ledgers[i] = o.ledgers[i].With(bidding.Claim{Job: job.Name, Incarnation: 1, Resources: t.Needs})
		o.past = append(o.past, placement{i, t.Needs})
		return i // nothing has changed since the bid, so the node accepts
	}
	return -1
}

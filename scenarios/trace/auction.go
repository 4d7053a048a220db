package trace

import (
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// orch holds an auction for the replicas of each row, as a node of orch does.
type orch struct {
	cfg      Config
	rng      *rand.Rand
	ledgers  []bidding.Ledger
	heard    []bidding.Candidate // the nodes as gossip describes them, with a delay
	past     []placement         // the latest ones, the oldest first; gossip has not told of them yet
	moves    int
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
			State: string(api.NodeReady), Capacity: n.Has, Free: n.Has,
		})
	}
	return o
}

const driver = "process"

// place holds one auction, and returns the node of each replica that has found one. The number at makes the job's name unique.
func (o *orch) place(at int, t Task) []int {
	for len(o.past) > int(float64(o.cfg.Rate)*o.cfg.Gossip.Seconds()) {
		told := o.past[0]
		o.heard[told.node].Free = o.heard[told.node].Free.Sub(told.needs)
		o.past = o.past[1:]
	}

	lot := o.lot(jobName(at), t)
	auction := bidding.NewAuction(lot, &o.seq)
	var winners []int
	for todo := auction.Start(start); len(todo) > 0; todo = todo[1:] {
		e := todo[0]
		node, _ := strconv.Atoi(string(e.To)) // newOrch wrote it
		if e.Call != nil {
			todo = append(todo, auction.Bid(e.To, o.bid(node, *e.Call), nil, start)...)
			continue
		}

		// Nothing has changed since the bid, so the node accepts.
		var outcomes []bidding.Outcome
		for _, s := range e.Award.Slots {
			o.ledgers[node] = o.ledgers[node].With(bidding.Claim{Job: lot.ID, Incarnation: 1, Slot: s.Slot, Resources: t.Needs})
			o.past = append(o.past, placement{node, t.Needs})
			winners = append(winners, node)
			outcomes = append(outcomes, bidding.Outcome{Slot: s.Slot, Accepted: true, Epoch: s.Epoch})
		}
		todo = append(todo, auction.HandleOutcomes(e.To, e.Award.Seq, outcomes, start)...)
	}
	return winners
}

func jobName(at int) string { return "task" + strconv.Itoa(at) }

// lot returns the lot with all replicas of t, and the nodes to ask for it.
func (o *orch) lot(name string, t Task) bidding.Lot {
	job := api.NewJob()
	job.Name = name
	job.Driver = driver
	job.Replicas = t.replicas()
	job.Resources = t.Needs
	job.Pack = o.cfg.Pack

	call := bidding.Call{Wire: wire.MaxVersion, Job: job, Incarnation: 1, Weights: o.cfg.Weights}
	lot := bidding.Lot{ID: name, Call: call, Seed: o.rng.Uint64()}
	for slot := range job.Replicas {
		lot.Call.Slots = append(lot.Call.Slots, slot)
		lot.Slots = append(lot.Slots, bidding.LotSlot{Slot: slot, Epoch: 1})
	}

	lot.Candidates, _, lot.Fallbacks = bidding.Shortlist(lot.Call, o.heard, o.rng.Float64)
	return lot
}

// bid returns a node's answer to a call, and counts it.
func (o *orch) bid(node int, call bidding.Call) bidding.Bid {
	bid := bidding.MakeBid(call, bidding.Bidder{
		ID: o.heard[node].ID, Drivers: map[string]string{driver: ""}, HasImage: true, MaxStarts: 1, Ledger: o.ledgers[node],
	})

	o.calls++
	if bid.Refusal != nil && len(bid.Scores) == 0 {
		o.refusals[bid.Refusal.Code]++
	}
	return bid
}

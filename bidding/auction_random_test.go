package bidding_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sort"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
)

// A simulation is one auction among bidders that decide with MakeBid and DecideAward. Its
// network loses, delays, repeats and reorders messages, in virtual time.
type simulation struct {
	t       *rapid.T
	rnd     *rand.Rand
	now     time.Time
	queue   []scheduled // by time, and then in the order in which they were added
	auction *bidding.Auction
	nodes   map[api.NodeID]*simBidder
	lot     bidding.Lot
	loss    int // percent of the messages
	// accepted lists the nodes that accepted each attempt, whether or not the auctioneer
	// has heard of it.
	accepted map[bidding.SlotEpoch][]api.NodeID
	sent     map[bidding.SlotEpoch]map[api.NodeID]bool
	dead     map[api.NodeID]bool
}

// simBidder is a bidder with a small table of its own.
type simBidder struct {
	bidding.Bidder
	silent  bool
	held    map[int]bidding.Claim // accepted slots
	epochs  map[int]uint64        // the highest known of each slot
	owners  map[int]api.NodeID
	heard   *bidding.LatestSeq
	newJob  bool // knows another version of the job
	fillsUp int  // percent of the awards that find it full, since another auction was faster
}

type scheduled struct {
	at time.Time
	do func()
}

func newSimulation(t *rapid.T) *simulation {
	m := &simulation{
		t: t, rnd: rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 1)), now: start, nodes: map[api.NodeID]*simBidder{},
		loss: rapid.SampledFrom([]int{0, 0, 10, 40}).Draw(t, "loss"), accepted: map[bidding.SlotEpoch][]api.NodeID{},
		sent: map[bidding.SlotEpoch]map[api.NodeID]bool{}, dead: map[api.NodeID]bool{},
	}
	var ids []api.NodeID
	for i := range rapid.IntRange(1, 6).Draw(t, "nodes") {
		id := api.NodeID(fmt.Sprintf("n%d", i))
		ids = append(ids, id)
		n := &simBidder{
			Bidder: node(id, mem(rapid.IntRange(0, 8).Draw(t, "memory"))), silent: rapid.IntRange(0, 5).Draw(t, "silent") == 0,
			held: map[int]bidding.Claim{}, epochs: map[int]uint64{}, owners: map[int]api.NodeID{}, heard: bidding.NewLatestSeq(100),
			newJob: rapid.IntRange(0, 9).Draw(t, "newJob") == 0, fillsUp: rapid.SampledFrom([]int{0, 0, 50}).Draw(t, "fillsUp"),
		}
		n.Ledger = bidding.NewLedger(api.Resources{CPUs: 10_000, Memory: n.Ledger.Capacity().Memory}, nil)
		m.nodes[id] = n
	}
	m.lot = lot(rapid.Bool().Draw(t, "stopFirst"), rapid.IntRange(1, 12).Draw(t, "slots"), ids...)
	m.lot.Seed = m.rnd.Uint64()
	for _, id := range ids { // not in the order of the map, so that a seed repeats its run
		n := m.nodes[id]
		for slot := range m.lot.Slots {
			if m.rnd.IntN(15) == 0 { // knows of an attempt that the auctioneer does not
				n.epochs[slot], n.owners[slot] = 4+m.rnd.Uint64N(4), "elsewhere"
			}
		}
	}
	return m
}

func (m *simulation) in(d time.Duration, do func()) {
	e := scheduled{m.now.Add(d), do}
	later := sort.Search(len(m.queue), func(i int) bool { return m.queue[i].at.After(e.at) })
	m.queue = slices.Insert(m.queue, later, e)
}

// step does what is first in the queue.
func (m *simulation) step() {
	e := m.queue[0]
	m.now, m.queue = e.at, m.queue[1:]
	e.do()
}

// arrives schedules what a message does. Some messages are lost, some arrive twice or late.
func (m *simulation) arrives(do func()) {
	instances := 1
	if m.rnd.IntN(100) < m.loss {
		instances = m.rnd.IntN(2) * 2
	}
	for range instances {
		delay := time.Duration(m.rnd.IntN(20)) * time.Millisecond
		if m.rnd.IntN(100) < m.loss {
			delay = time.Duration(m.rnd.IntN(4000)) * time.Millisecond
		}
		m.in(delay, do)
	}
}

func (m *simulation) execute(effects []bidding.Effect) {
	for _, e := range effects {
		n := m.nodes[e.To]
		if e.Award != nil {
			m.checkAward(e)
		}
		if n.silent {
			if m.lot.StopFirst && !m.dead[e.To] { // otherwise a batch job would wait for ever
				m.dead[e.To] = true
				m.in(5*time.Second, func() { m.execute(m.auction.HandleNodeDown(e.To, m.now)) })
			}
			if e.Call == nil || m.rnd.IntN(2) == 0 {
				continue // some bid first, and are silent then
			}
		}
		if e.Call != nil {
			m.arrives(func() {
				bid := bidding.MakeBid(*e.Call, n.Bidder)
				m.arrives(func() { m.execute(m.auction.Bid(e.To, bid, nil, m.now)) })
			})
			continue
		}
		if m.loss > 0 && m.rnd.IntN(20) == 0 {
			m.in(0, func() { m.execute(m.auction.HandleLostAward(e.To, e.Award.Seq, errors.New("reset"), m.now)) })
		}
		m.arrives(func() {
			outcomes := m.decide(n, *e.Award)
			m.arrives(func() { m.execute(m.auction.HandleOutcomes(e.To, e.Award.Seq, outcomes, m.now)) })
		})
	}
}

// checkAward fails the test if an attempt is awarded to a second node although the first
// has accepted it, whether or not the auctioneer has heard of that.
func (m *simulation) checkAward(e bidding.Effect) {
	for _, s := range e.Award.Slots {
		at := bidding.SlotEpoch{Slot: s.Slot, Epoch: s.Epoch}
		if m.sent[at] == nil {
			m.sent[at] = map[api.NodeID]bool{}
		}
		m.sent[at][e.To] = true
		for id := range m.sent[at] {
			if id != e.To && m.nodes[id].held[s.Slot].Epoch == s.Epoch {
				m.t.Fatalf("%+v is awarded to %s, but %s has accepted it", at, e.To, id)
			}
		}
	}
}

// decide is what a bidder does with an award, as package peer would.
func (m *simulation) decide(n *simBidder, aw bidding.Award) []bidding.Outcome {
	var out []bidding.Outcome
	n.Ledger = n.Ledger.Without("other", 1, 0) // the other auction's task has ended
	if m.rnd.IntN(100) < n.fillsUp {
		n.Ledger = n.Ledger.With(bidding.Claim{Job: "other", Incarnation: 1, Epoch: 1, Resources: n.Ledger.Free()})
	}
	for _, s := range aw.Slots {
		key := bidding.SeqKey{Auctioneer: m.lot.Auctioneer, Boot: aw.Boot, Job: "web", Incarnation: 1, Slot: s.Slot}
		st := bidding.SlotView{
			Job: m.lot.Call.Job, Incarnation: 1, SameJob: !n.newJob, Wanted: true, LastSeq: n.heard.Note(key, aw.Seq),
			HasRecord: n.epochs[s.Slot] > 0, Epoch: n.epochs[s.Slot], Owner: n.owners[s.Slot],
		}
		_, st.Served = n.held[s.Slot]
		st.Served = st.Served && st.Owner == n.ID
		v := bidding.DecideAward(aw, s, st, n.Bidder)
		if v.Accept && !v.AlreadyAccepted {
			claim := claim(s.Slot, s.Epoch, m.lot.Call.Job.Resources)
			if refusal := n.Ledger.CheckFit(claim); refusal != nil {
				m.t.Fatalf("%s accepts beyond its capacity: %s", n.ID, refusal.Reason)
			}
			n.Ledger, n.held[s.Slot], n.epochs[s.Slot], n.owners[s.Slot] = n.Ledger.With(claim), claim, s.Epoch, n.ID
			at := bidding.SlotEpoch{Slot: s.Slot, Epoch: s.Epoch}
			m.accepted[at] = append(m.accepted[at], n.ID)
		}
		epoch := n.epochs[s.Slot]
		_, serves := n.held[s.Slot]
		out = append(out, bidding.Outcome{
			Slot: s.Slot, Refusal: v.Refusal, Epoch: epoch, Unserved: !serves && m.rnd.IntN(2) == 0,
			Accepted: epoch == s.Epoch && n.owners[s.Slot] == n.ID && serves,
		})
	}
	return out
}

// run runs the auction to its end. It fails if that takes far too long.
func (m *simulation) run() {
	m.auction = bidding.NewAuction(m.lot, &bidding.Sequence{})
	m.execute(m.auction.Start(m.now))
	for !m.auction.Done() {
		next := m.auction.Next()
		if len(m.queue) > 0 && !m.queue[0].at.After(next) {
			m.step()
			continue
		}
		m.now = next
		if m.now.After(start.Add(30 * time.Minute)) {
			m.t.Fatalf("not done after 30 minutes; waiting for %v", m.auction.Waiting())
		}
		m.execute(m.auction.Tick(m.now))
	}
	took := m.now.Sub(start)
	if limit := bidding.MaxDeadline + time.Duration(1+len(m.nodes))*bidding.AwardTimeout; !m.lot.StopFirst && took > limit {
		m.t.Fatalf("a service's auction took %v, want at most a second for the bids and AwardPatience for each silent node", took)
	}
	for len(m.queue) > 0 { // deliver what is still on its way
		m.step()
	}
}

func (m *simulation) check() {
	r := m.auction.Result()
	count, placed := map[int]int{}, map[int]uint64{}
	for _, p := range r.Placed {
		count[p.Slot]++
		placed[p.Slot] = p.Epoch
		if claim := m.nodes[p.Node].held[p.Slot]; claim.Epoch != p.Epoch {
			m.t.Fatalf("the result has %+v as placed, but the node holds %+v", p, claim)
		}
	}
	for _, l := range r.Unplaced {
		count[l.Slot]++
		if l.Why == "" || l.Retry == "" || len(l.Refusals) == 0 {
			m.t.Fatalf("slot %d is left without a reason: %+v", l.Slot, l)
		}
	}
	for _, s := range m.lot.Slots {
		if count[s.Slot] != 1 {
			m.t.Fatalf("slot %d is %d times in the result, want once: %+v", s.Slot, count[s.Slot], r)
		}
	}
	unanswered := map[int]uint64{}
	for _, u := range r.Unanswered {
		unanswered[u.Slot] = u.Epoch
	}
	for at, by := range m.accepted {
		if len(by) > 1 {
			m.t.Fatalf("%+v was accepted by %v, want one node", at, by)
		}
		if at.Epoch > max(unanswered[at.Slot], placed[at.Slot]) && count[at.Slot] == 1 {
			m.t.Fatalf("%s holds %+v, but the result does not mention it: %+v", by[0], at, r)
		}
		if m.lot.StopFirst && placed[at.Slot] > at.Epoch && !m.dead[by[0]] {
			m.t.Fatalf("%+v runs on %s, and again at epoch %d", at, by[0], placed[at.Slot])
		}
	}
}

func TestAuctionUnderFaults(t *testing.T) {
	seen := map[string]int{} // slots by their result, and awards by their outcome
	rapid.Check(t, func(t *rapid.T) {
		m := newSimulation(t)
		m.run()
		m.check()
		r := m.auction.Result()
		seen["placed"] += len(r.Placed)
		seen["left"] += len(r.Unplaced)
		seen["unanswered"] += len(r.Unanswered)
		for _, row := range m.auction.Record(m.now).Awards {
			seen[row.Outcome]++
		}
	})
	for _, what := range []string{"placed", "left", "unanswered", "silent", "refused"} {
		if seen[what] == 0 {
			t.Errorf("no slot or award was %s in any run, so the test does not reach it: %v", what, seen)
		}
	}
}

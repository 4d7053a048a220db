package bidding_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
)

func victim(job string, cpus api.CPUs, memory api.Bytes, priority int) bidding.Victim {
	return bidding.Victim{Tasks: []bidding.Claim{{Job: job, Resources: api.Resources{CPUs: cpus, Memory: memory}}}, Priority: priority}
}

func TestChooseVictims(t *testing.T) {
	data := victim("data", 4, 4, -5)
	data.HasData = true
	leaving := victim("leaving", 2, 2, 0)
	leaving.Stopping = true
	a, b := victim("a", 2, 2, 0), victim("b", 2, 2, 0)
	for name, test := range map[string]struct {
		from []bidding.Victim
		want string
	}{
		"too few":               {[]bidding.Victim{a}, ""},
		"one for two":           {[]bidding.Victim{a, b, victim("large", 4, 4, 0)}, "large.0"},
		"the smaller":           {[]bidding.Victim{victim("huge", 9, 9, 0), victim("large", 4, 4, 0)}, "large.0"},
		"the lower priority":    {[]bidding.Victim{victim("large", 4, 4, 1), a, b}, "a.0, b.0"},
		"data last":             {[]bidding.Victim{data, a, b}, "a.0, b.0"},
		"data alone":            {[]bidding.Victim{a, data}, "data.0"},
		"room that comes":       {[]bidding.Victim{a, b, leaving}, "a.0"},
		"none that is needless": {[]bidding.Victim{victim("both", 3, 3, 0), victim("cpu", 4, 0, 0), victim("ram", 0, 4, 0)}, "cpu.0, ram.0"},
	} {
		chosen, rest, ok := bidding.ChooseVictims(api.Resources{CPUs: 4, Memory: 4}, test.from)
		if got := bidding.PreemptionOf(chosen).Names; got != test.want || ok != (got != "") || len(chosen)+len(rest) != len(test.from) {
			t.Errorf("%s: got %q, %v and %d others; want %q", name, got, ok, len(rest), test.want)
		}
	}
}

func TestLateBidWithRoomBeatsPreemption(t *testing.T) {
	l := lot(false, 1, "full", "slow")
	l.Call.MayPreempt = true
	l.Slots[0].MayPreempt = true
	preempts := bidOf()
	preempts.Refusal = &api.Refusal{Code: bidding.CodeNoRoom, Reason: "full", Retry: bidding.RetryCapacity}
	preempts.Preemptions = []bidding.Preemption{{Score: .9, Stops: 1}}
	pastDeadline := func() *bidding.Auction {
		a := bidding.NewAuction(l, &bidding.Sequence{})
		a.Start(start)
		if got := append(a.Bid("full", preempts, nil, start), a.Tick(after(bidding.BidDeadline))...); len(got) > 0 {
			t.Fatalf("got %+v, want no award while a bid is missing", got)
		}
		return a
	}
	only(t, pastDeadline().Bid("slow", bidOf(.1), nil, after(bidding.MaxDeadline-time.Millisecond)), "slow", 5)
	only(t, pastDeadline().Tick(after(bidding.MaxDeadline)), "full", 5)
}

func TestContestedRoomIsTheLastResort(t *testing.T) {
	contested := bidOf(.9)
	contested.Contested = true
	a, effects := begin(t, lot(false, 1, "x", "y"), map[api.NodeID]bidding.Bid{"x": bidOf(.5), "y": contested})
	aw := only(t, effects, "x", 5)
	only(t, a.HandleOutcomes("x", aw.Seq, refused(0, bidding.CodeNoRoom), start), "y", 5)
}

func TestContestedCapacityIsOnlyForTheFirstTask(t *testing.T) {
	for _, bothContested := range []bool{true, false} {
		x, y := bidOf(.9), bidOf(.5)
		x.Contested = bothContested
		y.Contested = true

		a, effects := begin(t, lot(false, 2, "x", "y"), map[api.NodeID]bidding.Bid{"x": x, "y": y})
		award := only(t, effects, "x", 5)

		more := a.HandleOutcomes("x", award.Seq, accepted(0), start)
		if len(more) > 0 || !a.Done() {
			t.Errorf("both contested %t: got %+v and done %t, want the auction to end after one award", bothContested, more, a.Done())
		}
	}
}

// Gossip shows room on two of forty nodes, so that not all are asked at first. Each can stop a task, and only one differs from the others.
func TestPreemptionRanksOffers(t *testing.T) {
	size := api.Resources{CPUs: 1000, Memory: 1000}
	empty := func(b *bidding.Bidder) { b.Ledger = bidding.NewLedger(size, nil) }
	same := func(*bidding.Bidder) {}
	lower := func(b *bidding.Bidder) {
		b.Victims = func() []bidding.Victim { return []bidding.Victim{victim("low", 1000, 1000, -1)} }
	}
	for name, test := range map[string]struct {
		winner, others func(*bidding.Bidder)
		firstRound     bool // the winner is asked first, and otherwise last
		preempts       bool
	}{
		"room in a later round": {winner: empty, others: same},
		"the lowest priority":   {winner: lower, others: same, preempts: true},
		"volumes before room":   {winner: func(b *bidding.Bidder) { b.HasVolumes = 1 }, others: empty, firstRound: true, preempts: true},
	} {
		call := bidding.Call{Job: api.Job{Name: "shop", Driver: "process", Resources: size}, Slots: []int{0}, MayPreempt: true}
		var all []bidding.Candidate
		for i := range 40 {
			all = append(all, bidding.Candidate{
				ID: api.NodeID(fmt.Sprint(i)), Alive: true, State: "ready", Capacity: size, Preemptible: size,
			})
		}
		all[0].Free = size
		all[1].Free = size
		lot := bidding.Lot{Call: call, Slots: []bidding.LotSlot{{Epoch: 1, MayPreempt: true}}, Dry: true}
		lot.Candidates, _, lot.Fallbacks = bidding.Shortlist(call, all, func() float64 { return 0 })
		want := lot.Fallbacks[len(lot.Fallbacks)-1].ID
		if test.firstRound {
			want = lot.Candidates[0].ID
		}
		now := time.Unix(1, 0)
		auction := bidding.NewAuction(lot, &bidding.Sequence{})
		for todo := auction.Start(now); len(todo) > 0; todo = todo[1:] {
			v := victim("worker", 1000, 1000, 0)
			b := bidding.Bidder{
				ID: todo[0].To, Drivers: map[string]string{"process": ""}, Ledger: bidding.NewLedger(size, v.Tasks), NewVolumes: 1,
				Victims: func() []bidding.Victim { return []bidding.Victim{v} },
			}
			if b.ID == want {
				test.winner(&b)
			} else {
				test.others(&b)
			}
			todo = append(todo, auction.Bid(b.ID, bidding.MakeBid(*todo[0].Call, b), nil, now)...)
		}
		if got := auction.Result().Placed; len(got) != 1 || got[0].Node != want || (got[0].Preemption != nil) != test.preempts {
			t.Errorf("%s: got %+v, want node %s, preempting: %v", name, got, want, test.preempts)
		}
	}
}

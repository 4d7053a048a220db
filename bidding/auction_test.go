package bidding_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/wire"
)

var start = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func after(d time.Duration) time.Time { return start.Add(d) }

// lot is an auction of the slots 0 to n-1 under epoch 5, which asks those nodes.
func lot(stopFirst bool, n int, nodes ...api.NodeID) bidding.Lot {
	j := process("web", mem(1))
	if stopFirst {
		j.Type = api.BatchJob
	}
	l := bidding.Lot{
		ID: "a1", Call: call(j, upTo(n)...), JobRecord: []byte("job"), NodeCount: len(nodes), StopFirst: stopFirst, Boot: "b1",
		Auctioneer: nodes[0],
	}
	for i := range n {
		l.Slots = append(l.Slots, bidding.LotSlot{Slot: i, Epoch: 5})
	}
	for _, id := range nodes {
		l.Candidates = append(l.Candidates, bidding.Candidate{ID: id, Name: strings.ToUpper(string(id))})
	}
	return l
}

func bidOf(scores ...float64) bidding.Bid { return bidding.Bid{Wire: wire.MaxVersion, Scores: scores} }

// begin starts the auction of l and answers all calls with bids.
func begin(t *testing.T, l bidding.Lot, bids map[api.NodeID]bidding.Bid) (*bidding.Auction, []bidding.Effect) {
	t.Helper()
	a := bidding.NewAuction(l, &bidding.Sequence{})
	calls := a.Start(start)
	if len(calls) != len(l.Candidates) {
		t.Fatalf("%d calls for %d nodes", len(calls), len(l.Candidates))
	}
	var effects []bidding.Effect
	for _, c := range calls {
		effects = append(effects, a.Bid(c.To, bids[c.To], nil, after(time.Millisecond))...)
	}
	return a, effects
}

// only returns the award in effects. It fails the test unless that is the only effect, and
// has one slot.
func only(t *testing.T, effects []bidding.Effect, to api.NodeID, epoch uint64) bidding.Award {
	t.Helper()
	if len(effects) != 1 || effects[0].Award == nil || effects[0].To != to || len(effects[0].Award.Slots) != 1 {
		t.Fatalf("got %+v, want one award of one slot to %s", effects, to)
	}
	if got := effects[0].Award.Slots[0].Epoch; got != epoch {
		t.Fatalf("awarded to %s at epoch %d, want %d", to, got, epoch)
	}
	return *effects[0].Award
}

// wonByY returns an auction of one slot, in which y has bid more than x, and the award to y.
func wonByY(t *testing.T, stopFirst bool) (*bidding.Auction, bidding.Award) {
	t.Helper()
	a, effects := begin(t, lot(stopFirst, 1, "x", "y"), map[api.NodeID]bidding.Bid{"x": bidOf(.5), "y": bidOf(.9)})
	return a, only(t, effects, "y", 5)
}

func refused(slot int, code string) []bidding.Outcome {
	return []bidding.Outcome{{Slot: slot, Refusal: &api.Refusal{Code: code, Reason: "says " + code, Retry: "capacity"}}}
}

func accepted(slot int) []bidding.Outcome {
	return []bidding.Outcome{{Slot: slot, Accepted: true, Epoch: 5}}
}

func TestAuctionAccepted(t *testing.T) {
	a, effects := begin(t, lot(false, 1, "x", "y", "z"), map[api.NodeID]bidding.Bid{
		"x": bidOf(.5), "y": bidOf(.9), "z": {Wire: wire.MaxVersion, Refusal: &api.Refusal{Code: "no_room", Reason: "full"}},
	})
	aw := only(t, effects, "y", 5)
	if a.Done() {
		t.Fatal("done before the answer")
	}
	if more := a.HandleOutcomes("y", aw.Seq, accepted(0), after(3*time.Millisecond)); len(more) != 0 || !a.Done() {
		t.Fatalf("after the answer: %+v, done=%v", more, a.Done())
	}
	r := a.Result()
	if want := (bidding.Placed{Slot: 0, Epoch: 5, Node: "y", Score: .9}); len(r.Placed) != 1 ||
		r.Placed[0] != want || len(r.Unplaced)+len(r.Unanswered) != 0 {
		t.Errorf("got %+v, want only %+v", r, want)
	}
	s := a.Record(after(time.Hour))
	order := []api.NodeID{}
	for _, b := range s.Bids {
		order = append(order, b.Node)
	}
	if want := []api.NodeID{"y", "x", "z"}; !slices.Equal(order, want) {
		t.Errorf("bids of %v, want %v: best first, refusals last", order, want)
	}
	want := api.SheetRow{
		Slot: 0, Epoch: 5, Node: "y", NodeName: "Y", Score: .9, RunnerUp: "x", RunnerUpName: "X", RunnerUpScore: .5,
		Outcome: "accepted", TookMS: 2,
	}
	if len(s.Awards) != 1 || s.Awards[0] != want {
		t.Errorf("awards %+v, want %+v", s.Awards, want)
	}
	if s.CallMS != 1 || s.AwardMS != 2 || s.TotalMS != 3 {
		t.Errorf("times %v, %v, %v; want 1, 2, 3", s.CallMS, s.AwardMS, s.TotalMS)
	}
}

func TestRefusalGoesToTheNextBestAtTheSameEpoch(t *testing.T) {
	a, aw := wonByY(t, false)
	next := only(t, a.HandleOutcomes("y", aw.Seq, refused(0, "no_room"), start), "x", 5)
	if next.Seq <= aw.Seq {
		t.Errorf("sending %d after %d: numbers must rise", next.Seq, aw.Seq)
	}
	a.HandleOutcomes("x", next.Seq, refused(0, "no_room"), start)
	r := a.Result()
	if !a.Done() || len(r.Unplaced) != 1 || r.Unplaced[0].Retry != "capacity" || !r.Unplaced[0].Refused("no_room") ||
		len(r.Unanswered) != 0 {
		t.Fatalf("nobody left: done=%v, %+v", a.Done(), r)
	}
	if want := "X, Y: says no_room"; r.Unplaced[0].Why != want {
		t.Errorf("why: %q, want %q", r.Unplaced[0].Why, want)
	}
}

func TestUnansweredServiceGetsTheNextEpochElsewhere(t *testing.T) {
	a, first := wonByY(t, false)
	if got := a.Tick(after(bidding.AwardTimeout - time.Second)); len(got) != 0 {
		t.Fatalf("while a slow node is waited for: %+v", got)
	}
	if got, want := a.Next(), after(time.Millisecond+bidding.AwardTimeout); !got.Equal(want) {
		t.Errorf("next at %v, want %v", got, want)
	}
	second := only(t, a.Tick(a.Next()), "x", 6)
	if got := a.HandleOutcomes("y", first.Seq, refused(0, "no_room"), after(bidding.AwardTimeout+time.Second)); len(got) != 0 || a.Done() {
		t.Fatalf("a late answer changed something: %+v", got)
	}
	a.HandleOutcomes("x", second.Seq, accepted(0), after(bidding.AwardTimeout+time.Second))
	r := a.Result()
	if len(r.Placed) != 1 || r.Placed[0].Epoch != 6 || !slices.Equal(r.Unanswered, []bidding.SlotEpoch{{Slot: 0, Epoch: 5}}) {
		t.Errorf("got %+v, want epoch 6 placed and epoch 5 remembered as unanswered", r)
	}
	if rows := a.Record(start).Awards; len(rows) != 2 || rows[0].Outcome != "silent" || rows[1].Outcome != "accepted" {
		t.Errorf("rows %+v, want silent, then accepted", rows)
	}
}

func TestUnansweredFrozenSlotGoesToNobodyElse(t *testing.T) {
	l := lot(false, 1, "x", "y")
	l.Frozen = true
	a, effects := begin(t, l, map[api.NodeID]bidding.Bid{"x": bidOf(.5), "y": bidOf(.9)})
	only(t, effects, "y", 5)
	if got := a.Tick(a.Next()); len(got) != 0 || !a.Done() {
		t.Fatalf("after all patience: %+v, done=%v; want the end", got, a.Done())
	}
	if r := a.Result(); len(r.Unplaced) != 1 || !slices.Equal(r.Unanswered, []bidding.SlotEpoch{{Slot: 0, Epoch: 5}}) {
		t.Errorf("got %+v, want the slot left and epoch 5 unanswered", r)
	}
}

func TestFailedAwardCountsAsUnanswered(t *testing.T) {
	a, aw := wonByY(t, false)
	only(t, a.HandleLostAward("y", aw.Seq, errors.New("stream reset"), start), "x", 6)
}

func TestBatchRepeatsToTheSameNode(t *testing.T) {
	a, first := wonByY(t, true)
	if got := a.HandleLostAward("y", first.Seq, errors.New("stream reset"), start); len(got) != 0 {
		t.Fatalf("an error is repeated in its turn, not at once: %+v", got)
	}
	last := first
	// to the next repeat, so that a slow answer can arrive before
	for _, wait := range []time.Duration{2 * time.Second, 4 * time.Second, 8 * time.Second, 8 * time.Second} {
		now := a.Next()
		again := only(t, a.Tick(now), "y", 5)
		if again.Seq <= last.Seq {
			t.Fatalf("sending %d after %d: numbers must rise", again.Seq, last.Seq)
		}
		if got := a.Next().Sub(now); got != wait {
			t.Errorf("the next repeat is %v later, want %v", got, wait)
		}
		last = again
	}
	if got := a.HandleOutcomes("y", first.Seq, refused(0, "no_room"), after(time.Minute)); len(got) != 0 {
		t.Fatalf("a refusal of an earlier sending took the slot away: %+v", got)
	}
	only(t, a.HandleOutcomes("y", last.Seq, refused(0, "no_room"), after(time.Minute)), "x", 5)
	if got := a.Waiting(); !slices.Equal(got, []api.NodeID{"x"}) {
		t.Errorf("waiting for %v, want x", got)
	}
	a.HandleNodeDown("x", after(time.Minute))
	r := a.Result()
	if !a.Done() || len(r.Unplaced) != 1 || !slices.Equal(r.Unanswered, []bidding.SlotEpoch{{Slot: 0, Epoch: 5}}) {
		t.Errorf("got %+v, want the slot left and epoch 5 unanswered", r)
	}
}

func TestDeadBatchBidderIsReplacedUnderTheNextEpoch(t *testing.T) {
	a, _ := wonByY(t, true)
	only(t, a.HandleNodeDown("y", after(time.Second)), "x", 6)
}

func TestKnownEpochs(t *testing.T) {
	held := func(epoch uint64, unserved bool) []bidding.Outcome {
		return []bidding.Outcome{{Slot: 0, Refusal: &api.Refusal{Code: "stale_epoch", Reason: "known"}, Epoch: epoch, Unserved: unserved}}
	}
	t.Run("somebody has it", func(t *testing.T) {
		a, aw := wonByY(t, false)
		if got := a.HandleOutcomes("y", aw.Seq, held(7, false), start); len(got) != 0 || !a.Done() || len(a.Result().Unplaced) != 1 {
			t.Errorf("got %+v, done=%v; want the slot left alone", got, a.Done())
		}
	})
	t.Run("nobody serves it", func(t *testing.T) {
		a, aw := wonByY(t, false)
		only(t, a.HandleOutcomes("y", aw.Seq, held(7, true), start), "y", 8)
	})
	t.Run("complete", func(t *testing.T) {
		a, aw := wonByY(t, true)
		if got := a.HandleOutcomes("y", aw.Seq, held(bidding.MaxEpoch, true), start); len(got) != 0 || !a.Done() {
			t.Errorf("got %+v, done=%v; want nothing above the epoch of complete", got, a.Done())
		}
	})
}

func TestRivalKeepsTheSlot(t *testing.T) {
	a, effects := begin(t, lot(true, 1, "x", "y"), map[api.NodeID]bidding.Bid{"x": bidOf(.9), "y": bidOf(.8)})
	aw := only(t, effects, "x", 5)
	if got := a.HandleOutcomes("x", aw.Seq, refused(0, "rival"), start); len(got) != 0 || !a.Done() {
		t.Errorf("got %+v, done=%v; want the slot left to who auctions it too", got, a.Done())
	}
}

func TestTakenSlotsAreNotAwarded(t *testing.T) {
	for known, want := range map[uint64]int{4: 2, 5: 1, bidding.MaxEpoch: 1} {
		full := bidding.Bid{Wire: wire.MaxVersion, Refusal: &api.Refusal{Code: "no_room", Reason: "full"}, Taken: map[int]uint64{1: known}}
		a, effects := begin(t, lot(true, 2, "x", "y"), map[api.NodeID]bidding.Bid{"x": bidOf(.9, .8), "y": full})
		if len(effects) != 1 || len(effects[0].Award.Slots) != want {
			t.Fatalf("one slot is had by epoch %d: %+v, want %d awarded at epoch 5", known, effects, want)
		}
		if want == 2 {
			continue
		}
		a.HandleOutcomes("x", effects[0].Award.Seq, accepted(0), start)
		if r := a.Result(); !a.Done() || len(r.Unplaced) != 1 || r.Unplaced[0].Slot != 1 || !r.Unplaced[0].Refused("stale_epoch") {
			t.Errorf("one slot is had by epoch %d: %+v, done=%v; want it left", known, r, a.Done())
		}
	}
}

func TestRefusalOfOneSlotLeavesTheNodeForOthers(t *testing.T) {
	a, effects := begin(t, lot(true, 2, "x"), map[api.NodeID]bidding.Bid{"x": bidOf(.9)}) // room for one of two
	aw := only(t, effects, "x", 5)
	next := only(t, a.HandleOutcomes("x", aw.Seq, refused(0, "after_stop"), start), "x", 5)
	if next.Slots[0].Slot != 1 {
		t.Fatalf("slot %d is awarded, want 1: the place in the curve is free again", next.Slots[0].Slot)
	}
	a.HandleOutcomes("x", next.Seq, accepted(1), start)
	if r := a.Result(); len(r.Placed) != 1 || len(r.Unplaced) != 1 || !r.Unplaced[0].Refused("after_stop") {
		t.Errorf("got %+v", r)
	}
}

func TestDeadlines(t *testing.T) {
	nodes := []api.NodeID{"x", "y", "silent"}
	begun := func(n int) *bidding.Auction {
		a := bidding.NewAuction(lot(false, n, nodes...), &bidding.Sequence{})
		a.Start(start)
		a.Bid("x", bidOf(.5), nil, start)
		a.Bid("y", bidOf(.9), nil, start)
		return a
	}
	a := begun(2)
	if got := a.Tick(after(bidding.BidDeadline - 1)); len(got) != 0 {
		t.Fatalf("before the deadline: %+v", got)
	}
	if got := a.Tick(a.Next()); len(got) != 2 || !a.Next().After(after(bidding.BidDeadline)) {
		t.Fatalf("at the deadline, with bids for all slots: %+v, want two awards", got)
	}
	a = begun(3)
	if got := a.Tick(a.Next()); len(got) != 0 {
		t.Fatalf("at the deadline, with bids lacking: %+v, want to wait on", got)
	}
	if got, want := a.Next(), after(bidding.MaxDeadline); !got.Equal(want) {
		t.Fatalf("next at %v, want %v", got, want)
	}
	got := a.Tick(after(bidding.MaxDeadline))
	if len(got) != 2 {
		t.Fatalf("at the last: %+v, want two awards", got)
	}
	late := a.Bid("silent", bidOf(.7), nil, after(bidding.MaxDeadline+1))
	if len(late) != 1 || late[0].To != "silent" {
		t.Errorf("a late bid: %+v, want it to get the slot that nobody took", late)
	}
}

func TestBadBidsAreRefused(t *testing.T) {
	for name, bid := range map[string]bidding.Bid{
		"rising":                 bidOf(.1, .2),
		"more copies than slots": bidOf(.2, .1),
		"a slot not on offer":    {Wire: wire.MaxVersion, Scores: []float64{.5}, StopFirst: []int{9}},
		"taken, not on offer":    {Wire: wire.MaxVersion, Scores: []float64{.5}, Taken: map[int]uint64{9: 1}},
		"another wire":           {Wire: wire.MaxVersion + 1, Scores: []float64{.5}},
	} {
		a, effects := begin(t, lot(false, 1, "x"), map[api.NodeID]bidding.Bid{"x": bid})
		if len(effects) != 0 || !a.Done() || a.Record(start).Bids[0].Refusal == nil {
			t.Errorf("%s: %+v, done=%v; want no award and the reason on the sheet", name, effects, a.Done())
		}
	}
}

func TestNobodyToAsk(t *testing.T) {
	x, y := api.NotAsked{Node: "x", NodeName: "X", Reason: "draining"}, api.NotAsked{Node: "y", NodeName: "Y", Reason: "no driver docker"}
	other := y
	other.NodeName = "Z"
	const noDocker = "no node has the driver docker: add a node with Docker (in a lab: orch lab up --driver docker), " +
		"or run a command instead of an image: orch run --driver process COMMAND"
	for want, notAsked := range map[string][]api.NotAsked{
		"X: draining":                      {x},
		"X: draining; Y: no driver docker": {x, y},
		noDocker:                           {y, other},
		"no nodes available":               nil,
	} {
		l := lot(false, 2, "x")
		l.Candidates, l.NotAsked = nil, notAsked
		l.Call.Job.Driver = "docker"
		l.DriverMissing = len(notAsked) > 0 && notAsked[0] == y
		a := bidding.NewAuction(l, &bidding.Sequence{})
		if got := a.Start(start); len(got) != 0 || !a.Done() {
			t.Fatalf("got %+v, done=%v", got, a.Done())
		}
		if r := a.Result(); len(r.Unplaced) != 2 || r.Unplaced[1].Why != want || r.Unplaced[1].Retry != "capacity" {
			t.Errorf("got %+v, want %q", r, want)
		}
	}
}

func TestAwardsAreCutToFrames(t *testing.T) {
	l := lot(false, 1000, "x")
	scores := make([]float64, 1000)
	l.JobRecord = make([]byte, 300<<10)
	for i := range l.Slots {
		l.Slots[i].Record, l.Slots[i].Reason = make([]byte, 3000), strings.Repeat("\x00", 100)
	}
	_, effects := begin(t, l, map[api.NodeID]bidding.Bid{"x": bidOf(scores...)})
	sum := 0
	for _, e := range effects {
		sum += len(e.Award.Slots)
		if b, fits := encoded(t, *e.Award); !fits {
			t.Errorf("an award of %d slots is %d bytes, want at most %d", len(e.Award.Slots), len(b), wire.MaxFrame)
		}
	}
	if sum != 1000 || len(effects) < 4 {
		t.Errorf("%d awards of %d slots in all, want 1,000 in at least 4", len(effects), sum)
	}
	l.JobRecord = make([]byte, wire.MaxFrame)
	a := bidding.NewAuction(l, &bidding.Sequence{})
	if got := a.Start(start); len(got) != 0 || !a.Done() || !a.Result().Unplaced[0].Refused("too_large") {
		t.Errorf("a job too large for a frame: %d effects, done=%v", len(got), a.Done())
	}
}

func TestCancelRemembersTheUnanswered(t *testing.T) {
	a, effects := begin(t, lot(true, 1, "x"), map[api.NodeID]bidding.Bid{"x": bidOf(.9)})
	only(t, effects, "x", 5)
	a.Cancel(after(time.Second))
	r := a.Result()
	if !a.Done() || len(r.Unplaced) != 1 || !r.Unplaced[0].Refused("cancelled") ||
		!slices.Equal(r.Unanswered, []bidding.SlotEpoch{{Slot: 0, Epoch: 5}}) {
		t.Errorf("got %+v, want the slot left and its epoch unanswered", r)
	}
}

// If gossip has not told yet that the best nodes are full, the auction asks others, twice as many each time.
func TestAuctionAsksMore(t *testing.T) {
	now := time.Unix(0, 0)
	lot := bidding.Lot{ID: "a1", Call: bidding.Call{Job: process("web", small)}, Slots: []bidding.LotSlot{{Epoch: 1}}}
	for i := range 8 {
		c := bidding.Candidate{ID: api.NodeID(fmt.Sprint("n", i))}
		lot.NotAsked = append(lot.NotAsked, api.NotAsked{Node: c.ID})
		lot.Fallbacks = append(lot.Fallbacks, c)
	}
	lot.Candidates, lot.Fallbacks, lot.NotAsked = lot.Fallbacks[:1], lot.Fallbacks[1:], lot.NotAsked[1:]
	auction := bidding.NewAuction(lot, new(bidding.Sequence))
	var asked []int
	for effects := auction.Start(now); len(effects) > 0 && effects[0].Call != nil; {
		asked = append(asked, len(effects))
		var next []bidding.Effect
		for _, e := range effects {
			room := small
			if e.To != "n3" {
				room = api.Resources{}
			}
			next = append(next, auction.Bid(e.To, bidding.MakeBid(*e.Call, node(e.To, room)), nil, now)...)
		}
		effects = next
	}
	if want := []int{1, 1, 2}; !slices.Equal(asked, want) {
		t.Errorf("it asked %v nodes at a time, want %v", asked, want)
	}
	if got := len(auction.Record(now).NotAsked); got != 4 {
		t.Errorf("the sheet says that %d nodes were not asked, want 4", got)
	}
}

func TestAuctionWaitsInAnOverloadedCluster(t *testing.T) {
	for name, test := range map[string]struct {
		asked, full int
		want        time.Duration
	}{
		"most of many are late": {asked: 18, full: 8, want: bidding.OverloadDeadline},
		"half of many are late": {asked: 18, full: 9, want: bidding.MaxDeadline},
		"most of few are late":  {asked: 5, full: 1, want: bidding.MaxDeadline},
	} {
		var nodes []api.NodeID
		for i := range test.asked {
			nodes = append(nodes, api.NodeID(fmt.Sprint("n", i)))
		}
		l := lot(false, 1, nodes...)
		l.Fallbacks = []bidding.Candidate{{ID: "further"}}

		a := bidding.NewAuction(l, &bidding.Sequence{})
		for _, e := range a.Start(start)[:test.full] {
			a.Bid(e.To, bidding.MakeBid(*e.Call, node(e.To, api.Resources{})), nil, start)
		}

		almost := after(test.want - time.Millisecond)
		if got := a.Tick(almost); len(got) > 0 {
			t.Errorf("%s: got %+v before the deadline, want no message", name, got)
		}
		if got := a.Next().Sub(start); got != test.want {
			t.Errorf("%s: got the deadline %v, want %v", name, got, test.want)
		}

		last := nodes[len(nodes)-1]
		only(t, a.Bid(last, bidOf(.5), nil, almost), last, 5)
	}
}

func TestAuctionWaitsForTheOnlyNodeWithCapacity(t *testing.T) {
	pastDeadline := func() *bidding.Auction {
		auction := bidding.NewAuction(lot(false, 1, "full", "slow"), &bidding.Sequence{})
		call := auction.Start(start)[0].Call
		auction.Bid("full", bidding.MakeBid(*call, node("full", api.Resources{})), nil, start)
		auction.Tick(after(bidding.MaxDeadline))
		return auction
	}

	justInTime := after(bidding.SlowBidDeadline - time.Millisecond)
	only(t, pastDeadline().Bid("slow", bidOf(.5), nil, justInTime), "slow", 5)

	auction := pastDeadline()
	auction.Tick(after(bidding.SlowBidDeadline))
	if !auction.Done() {
		t.Errorf("got an auction that is open until %v, want it to end without the bid", auction.Next())
	}
}

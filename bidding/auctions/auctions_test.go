package auctions_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-msgio"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/bidding/auctions"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// testNode is a bidder with a ledger, on a host of its own.
type testNode struct {
	host   host.Host
	server *p2p.Server
	id     api.NodeID

	mu      sync.Mutex // guards the fields below
	bidder  bidding.Bidder
	held    map[int]uint64
	heard   *bidding.LatestSeq
	refuse  *api.Refusal // its answer to awards; nil lets Consider decide
	calls   []api.NodeID // the senders of the calls
	block   chan struct{}
	sending func(context.Context, api.NodeID, bidding.Award) (bidding.Award, *api.Refusal) // as in Config
}

// cluster is a network in memory.
type cluster struct {
	t     *testing.T
	net   *memnet.Net
	hosts int
}

// inCluster runs a test in virtual time, so that no deadline of an auction depends on how busy the machine is.
func inCluster(t *testing.T, test func(*testing.T, *cluster)) {
	t.Helper()
	testkit.InVirtualTime(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(5 * time.Minute) }) // for the goroutines of the closed hosts to end
		test(t, &cluster{t: t, net: memnet.New(1)})
	})
}

// host opens a host until the test ends.
func (c *cluster) host() host.Host {
	c.t.Helper()
	c.hosts++
	key, _, err := crypto.GenerateEd25519Key(strings.NewReader(fmt.Sprintf("%032d", c.hosts)))
	testkit.Must(c.t, err)
	h, err := c.net.Node(fmt.Sprint("n", c.hosts)).Host(key)
	testkit.Must(c.t, err)
	c.t.Cleanup(func() { _ = h.Close() })
	return h
}

func (c *cluster) node(capacity api.Resources) *testNode {
	c.t.Helper()
	s := &testNode{host: c.host(), held: map[int]uint64{}, heard: bidding.NewLatestSeq(100)}
	s.id = api.NodeID(s.host.ID().String())
	s.bidder = bidding.Bidder{ID: s.id, Drivers: map[string]string{"process": ""}, MaxStarts: 4, Ledger: bidding.NewLedger(capacity, nil)}
	s.server = auctions.Serve(s.host, s.handlers(), testkit.Quiet())
	c.t.Cleanup(s.server.Close)
	return s
}

func (s *testNode) handlers() auctions.Handlers { return auctions.Handlers{Bid: s.bid, Award: s.award} }

func (s *testNode) bid(ctx context.Context, from api.NodeID, c bidding.Call) bidding.Bid {
	s.mu.Lock()
	s.calls = append(s.calls, from)
	block := s.block
	s.mu.Unlock()
	if block != nil {
		select {
		case <-block:
		case <-ctx.Done():
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return bidding.MakeBid(c, s.bidder)
}

func (s *testNode) award(_ context.Context, from api.NodeID, aw bidding.Award) bidding.Answer {
	s.mu.Lock()
	defer s.mu.Unlock()
	ans := bidding.Answer{Wire: wire.MaxVersion}
	for _, slot := range aw.Slots {
		key := bidding.SeqKey{Auctioneer: from, Boot: aw.Boot, Job: "web", Incarnation: 1, Slot: slot.Slot}
		epoch, known := s.held[slot.Slot]
		st := bidding.SlotView{
			Job: web(), Incarnation: 1, SameJob: true, Wanted: true, LastSeq: s.heard.Note(key, aw.Seq),
			HasRecord: known, Epoch: epoch, Owner: s.id, Served: known,
		}
		v := bidding.Verdict{Refusal: s.refuse}
		if s.refuse == nil {
			v = bidding.DecideAward(aw, slot, st, s.bidder)
		}
		as := bidding.AnswerSlot{Slot: slot.Slot, Refusal: v.Refusal}
		if v.Accept {
			s.held[slot.Slot] = slot.Epoch
			s.bidder.Ledger = s.bidder.Ledger.With(bidding.Claim{
				Job: "web", Incarnation: 1, Slot: slot.Slot, Epoch: slot.Epoch, Resources: mem(1),
			})
			as.Record = []byte("accepted")
		}
		ans.Slots = append(ans.Slots, as)
	}
	return ans
}

// auctioneer makes s an auctioneer. In these tests a slot's record is the word "accepted"
// or nothing.
func (s *testNode) auctioneer() *auctions.Auctioneer {
	return auctions.New(auctions.Config{
		Host: s.host, Self: s.id, Boot: "b1", Name: "me", Local: s.handlers(), Log: testkit.Quiet(),
		BeforeSend: s.sending,
		Alive:      func(api.NodeID) bool { return true },
		Settle: func(_ context.Context, _ api.NodeID, aw bidding.Award, ans bidding.Answer) []bidding.Outcome {
			var out []bidding.Outcome
			for i, slot := range ans.Slots {
				o := bidding.Outcome{Slot: slot.Slot, Accepted: string(slot.Record) == "accepted", Refusal: slot.Refusal}
				if o.Accepted {
					o.Epoch = aw.Slots[i].Epoch
				}
				out = append(out, o)
			}
			return out
		},
	})
}

func connect(t *testing.T, from *testNode, to ...*testNode) {
	t.Helper()
	for _, s := range to {
		p2ptest.Connect(t, from.host, s.host)
	}
}

func mem(n int) api.Resources { return api.Resources{CPUs: 100, Memory: api.Bytes(n) << 20} }

func web() api.Job {
	j := api.NewJob()
	j.Name, j.Driver, j.Command, j.Resources = "web", "process", []string{"sleep", "60"}, mem(1)
	return j
}

// lotFor returns n slots of the job web, for which the nodes are to be asked.
func lotFor(n int, stopFirst bool, asked ...*testNode) bidding.Lot {
	l := bidding.Lot{
		ID: "a1", Call: bidding.Call{Wire: wire.MaxVersion, Auction: "a1", Job: web(), Incarnation: 1}, JobRecord: []byte("job"),
		NodeCount: len(asked), StopFirst: stopFirst,
	}
	for i := range n {
		l.Call.Slots = append(l.Call.Slots, i)
		l.Slots = append(l.Slots, bidding.LotSlot{Slot: i, Epoch: 5})
	}
	for _, s := range asked {
		l.Candidates = append(l.Candidates, bidding.Candidate{ID: s.id, Name: string(s.id)})
	}
	return l
}

// ignoreAwards makes s receive awards, wait for until, and send an answer of no use.
func ignoreAwards(s *testNode, until chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.server.Close()
	h := s.handlers()
	s.server = auctions.Serve(s.host,
		auctions.Handlers{Bid: h.Bid, Award: func(ctx context.Context, _ api.NodeID, _ bidding.Award) bidding.Answer {
			select {
			case <-until:
			case <-ctx.Done():
			}
			return bidding.Answer{}
		}}, testkit.Quiet())
}

func TestAuctionOverStreams(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		var all []*testNode
		for _, capacity := range []int{12, 12, 40, 30, 12} { // the two largest bid best, but do not accept
			all = append(all, c.node(api.Resources{CPUs: 10_000, Memory: api.Bytes(capacity) << 20}))
		}
		me, refuses, silent := all[0], all[2], all[3]
		refuses.refuse = &api.Refusal{Code: "no_room", Reason: "taken by another auction just now", Retry: "capacity"}
		release := make(chan struct{})
		close(release) // the auctioneer would wait for an answer that is only slow
		ignoreAwards(silent, release)
		t.Cleanup(silent.server.Close)
		connect(t, me, all[1:]...)

		d := me.auctioneer()
		l := lotFor(9, false, all...)
		l.Deadline = bidding.MaxDeadline // its own bid covers all slots, so it would not wait long for the others
		result, auctionRecord := d.Hold(t.Context(), l)
		if len(result.Placed) != 9 || len(result.Unplaced) != 0 {
			t.Fatalf("placed %d, left %+v; want all 9 placed on the three that can", len(result.Placed), result.Unplaced)
		}
		above := 0
		for _, p := range result.Placed {
			if p.Node == refuses.id || p.Node == silent.id {
				t.Errorf("slot %d is placed on a node that never accepted it", p.Slot)
			}
			if p.Epoch > 5 {
				above++
			}
		}
		if above == 0 || above != len(result.Unanswered) {
			t.Errorf("%d slots are placed under a higher epoch and %d awards are unanswered, want the same number, and not 0",
				above, len(result.Unanswered))
		}
		outcomes := map[string]int{}
		for _, row := range auctionRecord.Awards {
			outcomes[row.Outcome]++
		}
		if outcomes["accepted"] != 9 || outcomes["refused"] == 0 || outcomes["silent"] < above {
			t.Errorf("outcomes on the sheet: %v", outcomes)
		}
		if kept, ok := d.Records().Get("a1"); !ok || kept.AuctioneerName != "me" || len(kept.Bids) != 5 {
			t.Errorf("the sheet kept: %v %+v", ok, kept)
		}
		all[1].mu.Lock()
		defer all[1].mu.Unlock()
		if want := []api.NodeID{me.id}; !slices.Equal(all[1].calls, want) {
			t.Errorf("called by %v, want %v: the authenticated peer", all[1].calls, want)
		}
	})
}

// If Sending refuses an award, no node receives it, and the slot is given up.
func TestAwardsThatMustNotBeSent(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		me, other := c.node(mem(1)), c.node(mem(100))
		me.sending = func(_ context.Context, _ api.NodeID, aw bidding.Award) (bidding.Award, *api.Refusal) {
			return aw, &api.Refusal{Code: bidding.CodeNotWanted, Retry: bidding.RetryNever, Reason: "gone"}
		}
		connect(t, me, other)
		result, _ := me.auctioneer().Hold(t.Context(), lotFor(1, true, other))
		if len(result.Placed) != 0 || len(result.Unplaced) != 1 || !result.Unplaced[0].Refused(bidding.CodeNotWanted) ||
			len(result.Unanswered) != 0 {
			t.Errorf("got %+v, want the slot left, as not wanted", result)
		}
		other.mu.Lock()
		defer other.mu.Unlock()
		if len(other.held) != 0 {
			t.Errorf("%v was awarded", other.held)
		}
	})
}

func TestSilentBidderDoesNotHoldUpTheRest(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		me, silent := c.node(mem(100)), c.node(mem(100))
		silent.block = make(chan struct{})
		connect(t, me, silent)
		begun := time.Now()
		result, auctionRecord := me.auctioneer().Hold(t.Context(), lotFor(1, false, me, silent))
		if len(result.Placed) != 1 || result.Placed[0].Node != me.id {
			t.Fatalf("got %+v, want the slot placed here", result)
		}
		if took := time.Since(begun); took > bidding.MaxDeadline {
			t.Errorf("took %v, want at most %v, for which bidding is open", took, bidding.MaxDeadline)
		}
		if r := auctionRecord.Bids[1].Refusal; r == nil || r.Code != "no_answer" {
			t.Errorf("the silent one is on the sheet with %+v, want no_answer", r)
		}
	})
}

func TestHoldEndsWithItsContext(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		me, silent := c.node(mem(1)), c.node(mem(100))
		me.bidder.NotAccepting = &api.Refusal{Code: "draining", Reason: "draining"}
		release := make(chan struct{})
		ignoreAwards(silent, release)
		t.Cleanup(silent.server.Close)
		t.Cleanup(func() { close(release) })
		connect(t, me, silent)
		ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancel()
		result, _ := me.auctioneer().Hold(ctx, lotFor(1, true, me, silent)) // batch: would repeat until the node is dead
		if len(result.Unplaced) != 1 || !slices.Equal(result.Unanswered, []bidding.SlotEpoch{{Slot: 0, Epoch: 5}}) {
			t.Errorf("got %+v, want the slot left and epoch 5 unanswered", result)
		}
	})
}

func TestUnreachableNode(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		me := c.node(mem(100))
		l := lotFor(1, false, me)
		l.Candidates = append(l.Candidates, bidding.Candidate{ID: "not-a-peer-id", Name: "bad"},
			bidding.Candidate{ID: api.NodeID(c.host().ID().String()), Name: "gone"})
		result, auctionRecord := me.auctioneer().Hold(t.Context(), l)
		if len(result.Placed) != 1 || len(auctionRecord.Bids) != 3 {
			t.Fatalf("got %+v, want the slot placed here", result)
		}
		for _, b := range auctionRecord.Bids[1:] {
			if b.Refusal == nil || b.Refusal.Code != "no_answer" {
				t.Errorf("%s: %+v, want no_answer", b.NodeName, b.Refusal)
			}
		}
	})
}

// ask sends raw bytes and returns the answer.
func ask(t *testing.T, from, to *testNode, id protocol.ID, raw []byte) ([]byte, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	s, err := from.host.NewStream(ctx, to.host.ID(), id)
	testkit.Must(t, err)
	defer s.Close()
	if _, err := s.Write(raw); err != nil {
		return nil, err
	}
	_ = s.CloseWrite()
	return msgio.NewVarintReaderSize(s, wire.MaxFrame).ReadMsg()
}

func frame(s string) []byte {
	var b strings.Builder
	if err := msgio.NewVarintWriter(&b).WriteMsg([]byte(s)); err != nil {
		panic(err)
	}
	return []byte(b.String())
}

func TestServerSurvivesBadRequests(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		me, other := c.node(mem(100)), c.node(mem(100))
		connect(t, me, other)
		bad := [][]byte{frame("{"), frame(`{"wire":4}`), frame(`[]`), {0xff, 0xff, 0xff, 0x7f, 1, 2, 3}, frame(""), {5, 'a'},
			frame(strings.Repeat(`{"slots":[`, 1000)), frame(`{"slots":[{}` + strings.Repeat(",{}", 1<<17) + `]}`)}
		for i, raw := range bad {
			if got, err := ask(t, me, other, auctions.BidProtocol, raw); err == nil {
				t.Errorf("bad request %d was answered with %.80q, want a reset", i, got)
			}
		}
		got, err := ask(t, me, other, auctions.BidProtocol, frame(`{"wire":99}`))
		if err != nil || !strings.Contains(string(got), `"code":"wire"`) {
			t.Errorf("another protocol version: %.200q, %v; want a refusal that says so", got, err)
		}

		other.server.Close()
		other.server = auctions.Serve(other.host, auctions.Handlers{
			Bid: func(context.Context, api.NodeID, bidding.Call) bidding.Bid { panic("a bug") }, Award: other.award,
		}, testkit.Quiet())
		t.Cleanup(other.server.Close)
		b := encoded(t, lotFor(1, false).Call)
		if got, err := ask(t, me, other, auctions.BidProtocol, frame(string(b))); err == nil {
			t.Errorf("a panicking handler answered %q", got)
		}
		b = encoded(t, bidding.Award{
			Wire: wire.MaxVersion, Auction: "a1", Boot: "b1", Seq: 1, Job: []byte("{}"),
			Slots: []bidding.AwardSlot{{Slot: 3, Epoch: 1}},
		})
		if _, err := ask(t, me, other, auctions.AwardProtocol, frame(string(b))); err != nil {
			t.Errorf("after the panic: %v, want other requests answered", err)
		}
	})
}

func encoded(t *testing.T, message any) []byte {
	t.Helper()
	b, err := json.Marshal(message)
	testkit.Must(t, err)
	return b
}

// A peer that uses up its share of requests does not block others, and gets its share back.
func TestRequestLimitOfOnePeer(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		greedy, honest, other := c.node(mem(100)), c.node(mem(100)), c.node(mem(100))
		connect(t, greedy, other)
		connect(t, honest, other)
		b := encoded(t, lotFor(1, false).Call)
		var held []network.Stream
		refused := make(chan error, 128)
		for range cap(refused) { // requests that never come to an end
			s, err := greedy.host.NewStream(t.Context(), other.host.ID(), auctions.BidProtocol)
			if err != nil {
				break // libp2p's own limit
			}
			if _, err := s.Write([]byte{0x80}); err == nil {
				held = append(held, s)
				go func() {
					_, err := s.Read(make([]byte, 1))
					refused <- err
				}()
			}
		}
		if len(held) <= 64 {
			t.Fatalf("%d streams could be opened, want more than the 64 that are served", len(held))
		}
		synctest.Wait()
		if len(refused) != len(held)-64 { // no time has passed, so none has timed out
			t.Errorf("%d of %d were refused, want all but 64", len(refused), len(held))
		}
		if got, err := ask(t, honest, other, auctions.BidProtocol, frame(string(b))); err != nil {
			t.Errorf("while one holds all of its places, another is answered %.80q, %v", got, err)
		}
		for _, s := range held {
			_ = s.Reset()
		}
		synctest.Wait()
		if _, err := ask(t, greedy, other, auctions.BidProtocol, frame(string(b))); err != nil {
			t.Errorf("its places did not come back: %v", err)
		}
	})
}

func TestCloseWaitsForHandlers(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		me, other := c.node(mem(100)), c.node(mem(100))
		connect(t, me, other)
		entered, left := make(chan struct{}), make(chan struct{})
		other.server.Close()
		server := auctions.Serve(other.host, auctions.Handlers{Bid: func(ctx context.Context, _ api.NodeID, _ bidding.Call) bidding.Bid {
			close(entered)
			<-ctx.Done() // Close ends the context …
			close(left)
			return bidding.Bid{Wire: wire.MaxVersion}
		}}, testkit.Quiet())
		done := make(chan struct{})
		go func() {
			defer close(done)
			me.auctioneer().Hold(t.Context(), lotFor(1, false, other))
		}()
		<-entered
		server.Close()
		select {
		case <-left: // … and waits
		default:
			t.Error("Close returned while a handler was running")
		}
		<-done
	})
}

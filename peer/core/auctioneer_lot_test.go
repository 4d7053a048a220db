package core_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A node may accept an award and die before any other node has its record. The record is still
// on its disk, so the next award of the slot must have a higher epoch.
func TestNextAwardIsAboveWhatWasAccepted(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, _, r := nodetest.NewCore(t, now, new([]members.Member))
	of := action.Auction{Job: "web", Incarnation: int64(r.Stamp.Major), Slots: []int{0}}
	for want := uint64(1); want < 4; want++ {
		lot, ok := c.Auctioneer.BeginAuction(of, now)
		if !ok || len(lot.Slots) != 1 || lot.Slots[0].Epoch != want {
			t.Fatalf("the lot is %+v, %v; want epoch %d", lot.Slots, ok, want)
		}
		c.Auctioneer.EndAuction(of, lot.ID, bidding.Result{Placed: []bidding.Placed{{Slot: 0, Epoch: want, Node: "b"}}}, now)
	}
}

// A node refuses an award that is for an older version of the job than the one it knows, even if
// it cannot read the newer one. Otherwise it would run a task that the user has replaced.
func TestAwardOfOldVersionIsRefused(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, table, old := nodetest.NewCore(t, now, new([]members.Member))
	next := old
	next.Stamp.Minor++
	next.Value = []byte(`{"spec":{"name":"web","driver":"fake"},"format":99}`)
	c.Table.Apply(now, table.Load(now, next).Changed, nil)

	accepted, refusals := c.Bidder.Accept("b",
		bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: 1, Slots: []bidding.AwardSlot{{Epoch: 1}}}, old, nil, now)
	if len(accepted) != 0 || refusals[0].Code != bidding.CodeStaleJob {
		t.Errorf("got %d accepted slots and the refusals %+v, want a refusal as stale", len(accepted), refusals)
	}
}

// An auctioneer may think that a slot was never placed, and learn from the answer to its award
// which node has it. If that node is out of reach and the job asks for "freeze", the slot counts
// as served, and is not awarded again.
func TestFrozenSlotOfAnotherIsLeftAlone(t *testing.T) {
	const other = "12D3KooWGXg32yrRxeESAyTxra3m9UgfqwbCn8ue9r2tieto12wW"
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, tt := range []struct {
		policy   string
		unknown  bool // the member record of the owner has not arrived yet
		unserved bool
	}{{"replace", false, true}, {"freeze", false, false}, {"freeze", true, false}} {
		c, table, r := nodetest.NewCore(t, now, &[]members.Member{{ID: "a", Boot: "b1"}, {ID: other, Boot: "b2", Status: members.Failed}})
		spec := api.NewJob()
		spec.Name, spec.Driver, spec.OnPartition = "web", "fake", tt.policy
		if next, err := nodetest.NextRecord(c, change.Replace(spec, api.WriteOptions{}), now); err != nil {
			t.Fatal(err)
		} else if next != nil {
			r = *next
		}
		slot := gossip.Record{Key: fmt.Sprintf("a/web/%d/0", r.Stamp.Major), Value: []byte(`{"state":"running"}`),
			Stamp: gossip.Stamp{Major: 1, Mid: other, Minor: 1, Writer: other + ".b2"}, Time: now.UnixMilli()}
		member := gossip.Record{Key: "m/" + other, Value: []byte(`{"name":"b"}`),
			Stamp: gossip.Stamp{Major: 1, Minor: 1, Writer: "w"}, Time: now.UnixMilli()}
		recs := []gossip.Record{r, slot, member}
		if tt.unknown {
			recs = recs[:2]
		}
		c.Table.Apply(now, table.Load(now, recs...).Changed, nil)
		told, err := json.Marshal(slot)
		if err != nil {
			t.Fatal(err)
		}
		got := c.Auctioneer.Outcomes("b", bidding.Award{Slots: []bidding.AwardSlot{{Epoch: 1}}},
			bidding.Answer{Slots: []bidding.AnswerSlot{{Record: told}}}, now)
		if len(got) != 1 || got[0].Epoch != 1 || got[0].Unserved != tt.unserved {
			t.Errorf("on_partition %s, owner unknown %v: got outcomes %+v, want one with Unserved %v",
				tt.policy, tt.unknown, got, tt.unserved)
		}
	}
}

// below returns the id of a node that ranks below node a for job web.
func below() string { return ranked(1) }

// ranked returns the id of a node that has the given rank for job web in a cluster with node a.
func ranked(rank int) string {
	for id := 'b'; ; id++ {
		alive := func(id api.NodeID) *world.Node { return &world.Node{ID: id, Alive: true, State: world.StateReady} }
		if world.Ranks("web", api.FormatOne,
			map[api.NodeID]*world.Node{"a": alive("a"), api.NodeID(id): alive(api.NodeID(id))})[rank] == api.NodeID(id) {
			return string(id)
		}
	}
}

// When many slots wait for room and a node frees some, one slot gets it, and the others are
// refused although some room may be left. So a slot that was refused only for lack of room is
// auctioned again soon if a node seems to have room. Otherwise the pauses get longer and longer.
func TestRoomThatIsLeftIsFound(t *testing.T) {
	for _, tt := range []struct {
		free string
		code string // why the other node refuses; node a has no room
		want bool
	}{{"1000/1024", bidding.CodeNoRoom, true}, {"0/0", bidding.CodeNoRoom, false},
		{"1000/1024", bidding.CodePortTaken, false}, {"1000/1024", bidding.CodeExcluded, false}} {
		now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		others := []members.Member{{ID: "a", Boot: "b1"}, {ID: below(), Boot: "b2", Status: members.Alive,
			Tags: map[string]string{"s": world.StateReady, "d": "fake", "c": "1000/1024", "f": tt.free}}}
		c, _, r := nodetest.NewCore(t, now, &others)
		auctions := func() (n int) {
			for _, a := range nodetest.Tick(c, now) {
				if _, ok := a.(action.Auction); ok {
					n++
				}
			}
			return n
		}
		looks := func(seconds int) (n int) { // once a second: after a longer pause the node would wait
			for range seconds {
				now = now.Add(time.Second)
				n += auctions()
			}
			return n
		}
		looks(60) // until the node does not count as new any more
		of := action.Auction{Job: "web", Incarnation: int64(r.Stamp.Major), Slots: []int{0}}
		for range 8 { // then the next pause would be two minutes
			auctions()
			lot, _ := c.Auctioneer.BeginAuction(of, now)
			refusal := bidding.NodeRefusal{Node: api.NodeID(others[1].ID), Refusal: api.Refusal{Code: tt.code}}
			c.Auctioneer.EndAuction(of, lot.ID, bidding.Result{Unplaced: []bidding.UnplacedSlot{{Slot: 0,
				Refusals: []bidding.NodeRefusal{refusal, {Node: "a", Refusal: api.Refusal{Code: bidding.CodeNoRoom}}}}}}, now)
		}
		early := looks(4)
		if got := looks(2); early != 0 || got > 0 != tt.want {
			t.Errorf("free %s, refused with %s: got %d auctions in the first 4s and %d in the next 2s, want 0 and then some: %v",
				tt.free, tt.code, early, got, tt.want)
		}
	}
}

// A coordinator that was suspended for a while does nothing for the next two seconds, since other
// nodes may have placed its slots in the meantime. On a machine so slow that every look is late,
// it acts all the same.
func TestWhoWasStoppedWaits(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	others := []members.Member{{ID: "a", Boot: "b1"}, {ID: below(), Boot: "b2", Status: members.Alive,
		Tags: map[string]string{"s": world.StateReady, "d": "fake", "c": "1000/1024", "f": "1000/1024"}}}
	c, _, _ := nodetest.NewCore(t, now, &others)
	acts := func(pause time.Duration) bool {
		now = now.Add(pause)
		return len(nodetest.Tick(c, now)) > 0
	}
	for range 10 {
		acts(time.Second)
	}
	for _, look := range []struct {
		after time.Duration
		want  bool
	}{{time.Second, true}, {6 * time.Second, false}, {time.Second, false}, {time.Second, true}, {4900 * time.Millisecond, true},
		{4900 * time.Millisecond, true}, {6 * time.Second, false}, {6 * time.Second, true}, {6 * time.Second, true}} {
		if got := acts(look.after); got != look.want {
			t.Errorf("at %s, %s after the look before: acts %v, want %v", now.Format("15:04:05.0"), look.after, got, look.want)
		}
	}
}

// If only gossip still reaches the coordinator of a job, the next node moves the job's tasks in
// its place, but only after a minute.
func TestMuteCoordinatorIsPassedOver(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	first := ranked(0)
	tags := map[string]string{"s": world.StateReady, "d": "fake", "synced": "yes"}
	c, table, r := nodetest.NewCore(t, now,
		&[]members.Member{{ID: "a", Boot: "b1"}, {ID: first, Boot: "b2", Status: members.Alive, Since: now, Tags: tags}})
	old := gossip.Record{Key: fmt.Sprintf("a/web/%d/0", r.Stamp.Major), Value: []byte(`{"state":"running"}`),
		Stamp: gossip.Stamp{Major: 1, Mid: first, Minor: 1, Writer: first + ".b2"}, Time: now.UnixMilli()}
	c.Table.Apply(now, table.Load(now, old).Changed, nil)
	moves := func(looks int) (after int) {
		for i := range looks {
			now = now.Add(time.Second)
			if slices.ContainsFunc(nodetest.Tick(c, now), func(a action.Action) bool { au, ok := a.(action.Auction); return ok && au.Move }) {
				return i + 1
			}
		}
		return 0
	}
	if got := moves(100); got != 0 {
		t.Errorf("the node moves a task of another coordinator after %ds, although it can reach that one", got)
	}
	delete(tags, "synced")
	if got := moves(100); got != 61 {
		t.Errorf("the node moves a task of a coordinator that it cannot reach after %ds, want 61", got)
	}
}

// Each failure of a slot makes the pause before its next auction longer. The node where it failed
// last sits out for longer than this pause. Otherwise it might be the emptiest node, and get the
// slot again.
func TestWhoFailedLastIsNotNext(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, table, r := nodetest.NewCore(t, now, &[]members.Member{{ID: "a", Boot: "b1"}})
	now = now.Add(5 * time.Second)
	const before = 4
	recs, refusals := c.Bidder.Accept("b",
		bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: 1, Slots: []bidding.AwardSlot{{Epoch: 5, Failures: before}}}, r, nil, now)
	if len(recs) != 1 {
		t.Fatalf("the node refuses the slot: %+v", refusals[0])
	}
	c.Table.Apply(now, table.Load(now, recs...).Changed, nil)
	life := int64(r.Stamp.Major)
	c.Report(action.Report{Key: record.SlotKey{Job: "web", Incarnation: life}, Epoch: 5, State: api.Failed, Failed: true}, now)
	spec := c.Table.Job("web")
	bid := c.Bidder.Bid("x", bidding.Call{
		Wire: wire.MaxVersion, Job: spec.Spec, Incarnation: life, TemplateHash: spec.Hash, Slots: []int{0},
	}, core.LocalFacts{}, now.Add(bidding.Backoff(before+1, 1)))
	if bid.Refusal == nil || bid.Refusal.Code != bidding.CodeExcluded {
		t.Errorf("at the next auction the node bids %+v, want a refusal with code %s", bid, bidding.CodeExcluded)
	}
}

// When a coordinator is silent, only one node takes over. A node that is asking the higher ranks,
// or has got no answer from them, tells the lower ranks that it takes care of the job.
func TestOneTakesOver(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	first := "b"
	for ; world.Ranks("web", api.FormatOne, map[api.NodeID]*world.Node{"a": {ID: "a", Alive: true, State: world.StateReady},
		api.NodeID(first): {ID: api.NodeID(first), Alive: true, State: world.StateReady}})[0] == "a"; first += "b" {
	}
	c, _, r := nodetest.NewCore(t, now, &[]members.Member{
		{ID: "a", Boot: "b1"}, {ID: first, Boot: "b2", Status: members.Alive,
			Tags: map[string]string{"s": world.StateReady, "synced": "yes"}},
	})
	takesCare := func(want bool, when string) {
		t.Helper()
		if got := c.Auctioneer.Coordinates("web", int64(r.Stamp.Major), now); got != want {
			t.Errorf("%s: takes care of the job: %v, want %v", when, got, want)
		}
	}
	var ask action.AskHigher
	for range 30 {
		takesCare(false, "while the node waits for the coordinator")
		now = now.Add(time.Second)
		for _, act := range nodetest.Tick(c, now) {
			if a, ok := act.(action.AskHigher); ok {
				ask = a
			}
		}
		if ask.Job != "" {
			break
		}
	}
	f := c.Flow(ask)
	e, ok := f.Resume(nil, now).(*effect.AskCoordinates)
	if !ok || e.Node != ask.Higher[0] {
		t.Fatalf("the node begins with %+v, want to ask %s", e, ask.Higher[0])
	}
	takesCare(true, "while the node asks the coordinator")
	e.Coordinates = true
	f.Resume(nil, now)
	takesCare(false, "when the coordinator takes care of it")
	f = c.Flow(ask)
	for err := error(nil); f.Resume(err, now) != nil; err = context.DeadlineExceeded {
	}
	takesCare(true, "when the coordinator did not answer")
}

// If gossip says that a node is alive, but no message reaches it, the auctioneer stops waiting for
// its answer after a while. Otherwise a batch task that was awarded to it would never run.
func TestWaitForSilentNodeEnds(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	ready := map[string]string{"s": world.StateReady}
	c, _, _ := nodetest.NewCore(t, now, &[]members.Member{
		{ID: "a", Boot: "b1"},
		{ID: "b", Boot: "b2", Status: members.Alive, Since: now, Tags: ready},
		{ID: "c", Boot: "b3", Status: members.Alive, Since: now, Tags: map[string]string{"s": world.StateReady, "synced": "yes"}},
	})
	if !c.Peers.IsResponsive("b", now.Add(5*time.Second)) {
		t.Error("the auctioneer does not wait for a node that has just joined")
	}
	later := now.Add(5 * time.Minute)
	if c.Peers.IsResponsive("b", later) {
		t.Error("after five minutes the auctioneer still waits for a node that only gossip reaches")
	}
	if !c.Peers.IsResponsive("c", later) {
		t.Error("after five minutes the auctioneer does not wait for a node that it can reach")
	}
}

// A batch task must not run twice, so it normally stays with its owner. But if for minutes only
// gossip has reached the owner, and it is still starting or has not started the task, another node
// accepts the award. Otherwise the slot would be auctioned for ever.
func TestSilentOwnerLosesBatchTask(t *testing.T) {
	const other = "12D3KooWGXg32yrRxeESAyTxra3m9UgfqwbCn8ue9r2tieto12wW"
	for _, tt := range []struct {
		owner string
		task  api.TaskState
		want  string
	}{
		{world.StateStarting, api.Running, ""},
		{world.StateReady, api.Running, bidding.CodeAfterStop},
		{world.StateReady, api.Accepted, ""},
	} {
		now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		c, table, _ := nodetest.NewCore(t, now, &[]members.Member{{ID: "a", Boot: "b1"},
			{ID: other, Boot: "b2", Status: members.Alive, Since: now, Tags: map[string]string{"s": tt.owner}}})
		spec := api.NewJob()
		spec.Name, spec.Driver, spec.Type = "once", "fake", api.BatchJob
		spec.StartTimeout = api.Duration(30 * time.Second)
		r := nodetest.Create(t, c, table, spec, now)
		slot := gossip.Record{Key: fmt.Sprintf("a/once/%d/0", r.Stamp.Major), Value: fmt.Appendf(nil, `{"state":%q}`, tt.task),
			Stamp: gossip.Stamp{Major: 1, Mid: other, Minor: 1, Writer: other + ".b2"}, Time: now.UnixMilli()}
		c.Table.Apply(now, table.Load(now, slot).Changed, nil)
		for seq, after := range []time.Duration{5 * time.Second, 2 * time.Minute} {
			now = now.Add(after)
			recs, refusals := c.Bidder.Accept("b",
				bidding.Award{Wire: wire.MaxVersion, Boot: "b3", Seq: uint64(seq + 1), Slots: []bidding.AwardSlot{{Epoch: 2}}}, r, nil, now)
			got := ""
			if len(recs) == 0 {
				got = refusals[0].Code
			}
			if seq == 0 && got != bidding.CodeAfterStop || seq == 1 && got != tt.want {
				t.Errorf("task %s, owner %s, after another %s: the award is refused with code %q", tt.task, tt.owner, after, got)
			}
		}
	}
}

// If a task must not run twice, each bid says which of the slots already have an owner, and the
// auction waits for all bids. For other services neither is needed.
func TestBidsTellWhatIsTaken(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	owned := map[api.TaskState]bool{api.Accepted: true, api.Running: true,
		api.Stopping: true, api.Complete: true, api.Failed: false, api.Stopped: false}
	for kind, change := range map[string]func(*api.Job){
		"batch":   func(j *api.Job) { j.Type = api.BatchJob },
		"frozen":  func(j *api.Job) { j.OnPartition = "freeze" },
		"service": func(*api.Job) {},
	} {
		for state, taken := range owned {
			c, table, _ := nodetest.NewCore(t, now, &[]members.Member{{ID: "a", Boot: "b1"}})
			spec := api.NewJob()
			spec.Name, spec.Driver = "once", "fake"
			change(&spec)
			life := int64(nodetest.Create(t, c, table, spec, now).Stamp.Major)
			slot := gossip.Record{Key: fmt.Sprintf("a/once/%d/0", life), Value: fmt.Appendf(nil, `{"state":%q}`, state),
				Stamp: gossip.Stamp{Major: 3, Mid: "b", Minor: 1, Writer: "b.b2"}, Time: now.UnixMilli()}
			c.Table.Apply(now, table.Load(now, slot).Changed, nil)

			want, wait := map[int]uint64{}, time.Duration(0)
			if kind != "service" {
				wait = bidding.MaxDeadline
				if taken {
					want[0] = 3
				}
			}
			if got := c.Bidder.Bid("b", bidding.Call{Wire: wire.MaxVersion, Job: spec, Incarnation: life, Slots: []int{0, 1}},
				core.LocalFacts{}, now).Taken; !maps.Equal(got, want) {
				t.Errorf("%s, %s: the bid says that slots %v are taken, want %v", kind, state, got, want)
			}
			if lot, ok := c.Auctioneer.BeginAuction(action.Auction{Job: "once", Incarnation: life, Slots: []int{0}}, now); !ok ||
				lot.Deadline != wait {
				t.Errorf("%s: the auction waits for %s, want %s", kind, lot.Deadline, wait)
			}
		}
	}
}

// If two nodes auction the same batch task, a bidder that hears from both accepts an award only
// from the one that ranks higher. A dry run does not count as an auction, so it blocks nobody.
func TestRivals(t *testing.T) {
	for _, bidWait := range []time.Duration{0, bidding.OverloadDeadline} {
		t.Run(fmt.Sprint("award after ", bidWait), func(t *testing.T) { testRivals(t, bidWait) })
	}
}

func testRivals(t *testing.T, bidWait time.Duration) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, dry := range []bool{false, true} {
		refused := 0
		for _, from := range []api.NodeID{"b", "d"} {
			c, table, _ := nodetest.NewCore(t, now, &[]members.Member{{ID: "a", Boot: "b1"}})
			spec := api.NewJob()
			spec.Name, spec.Driver, spec.Type = "once", "fake", api.BatchJob
			r := nodetest.Create(t, c, table, spec, now)
			for _, caller := range []api.NodeID{"b", "d"} {
				c.Bidder.Bid(caller, bidding.Call{
					Wire: wire.MaxVersion, Job: spec, Incarnation: int64(r.Stamp.Major), Slots: []int{0}, Dry: dry,
				}, core.LocalFacts{}, now)
			}
			_, refusals := c.Bidder.Accept(from,
				bidding.Award{Wire: wire.MaxVersion, Boot: "b3", Seq: 1, Slots: []bidding.AwardSlot{{Epoch: 1}}}, r, nil, now.Add(bidWait))
			if refusals[0] != nil && refusals[0].Code == bidding.CodeRival {
				refused++
			}
		}
		if want := map[bool]int{false: 1, true: 0}[dry]; refused != want {
			t.Errorf("dry run %v: %d of the two awards are refused because of the other auctioneer, want %d", dry, refused, want)
		}
	}
}

// If two nodes auction the same slot, a bidder tells the one that ranks lower about the other. That
// one leaves the slot alone for five seconds. Otherwise a node that was not asked by the other
// could accept the slot from it, and the task would run twice.
func TestWhoIsOutrankedWaits(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, _, r := nodetest.NewCore(t, now, &[]members.Member{{ID: "a", Boot: "b1"}})
	nodetest.Tick(c, now)
	of := action.Auction{Job: "web", Incarnation: int64(r.Stamp.Major), Slots: []int{0}}
	lot, ok := c.Auctioneer.BeginAuction(of, now)
	if !ok {
		t.Fatal("the node does not begin an auction")
	}
	rival := bidding.NodeRefusal{Node: "b", Refusal: api.Refusal{Code: bidding.CodeRival, Retry: "after"}}
	c.Auctioneer.EndAuction(of, lot.ID, bidding.Result{Unplaced: []bidding.UnplacedSlot{{Refusals: []bidding.NodeRefusal{rival}}}}, now)
	for _, after := range []time.Duration{4 * time.Second, 6 * time.Second} {
		want := after > 5*time.Second
		got := slices.ContainsFunc(nodetest.Tick(c, now.Add(after)), func(a action.Action) bool { _, ok := a.(action.Auction); return ok })
		if got != want {
			t.Errorf("%s later: auctions the slot again: %v, want %v", after, got, want)
		}
	}
}

// A node that cannot read a job is not asked for bids, and does not coordinate it. Users are told to upgrade that node.
func TestOnlyNodesThatReadAJobServeIt(t *testing.T) {
	const later = record.Format + 1
	for reads, wantServes := range map[int]bool{record.Format: false, later: true} {
		now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		tags := map[string]string{"s": world.StateReady, "d": "fake", "v": "0.9.0",
			"c": "8000/8192", "f": "8000/8192", "synced": "yes", "r": fmt.Sprint(reads)}
		others := []members.Member{{ID: "a", Boot: "b1", Status: members.Alive}, {ID: "b", Boot: "b2", Status: members.Alive, Tags: tags}}
		c, table, _ := nodetest.NewCore(t, now, &others)
		spec := api.NewJob()
		spec.Name, spec.Driver = "web", "fake"
		next := nodetest.Put(t, c, table, change.Replace(spec, api.WriteOptions{}), now)

		now = now.Add(time.Minute) // by now no node counts as new
		nodetest.Tick(c, now)
		job := c.Table.Job("web")
		job.Format = later
		if got := slices.Contains(c.World(now).Ranks(job), "b"); got != wantServes {
			t.Errorf("a node that reads format %d may coordinate: got %t, want %t", reads, got, wantServes)
		}

		lot, ok := c.Auctioneer.BeginAuction(action.Auction{Job: "web", Incarnation: int64(next.Stamp.Major), Slots: []int{0}}, now)
		if !ok {
			t.Fatal("node a does not begin an auction")
		}
		why := ""
		for _, n := range lot.NotAsked {
			if n.Node == "b" {
				why = n.Reason
			}
		}
		if refusal := "runs orch 0.9.0, which does not support this job's options: upgrade the node"; (why == refusal) == wantServes {
			t.Errorf("a node that reads format %d is left out because it %q, want it asked: %t", reads, why, wantServes)
		}
	}
}

// A refusal is marked as temporary if a node missed the auction because it was starting, so that commands keep waiting.
func TestRefusalWhileANodeStarts(t *testing.T) {
	const other = "12D3KooWGXg32yrRxeESAyTxra3m9UgfqwbCn8ue9r2tieto12wW"
	for state, want := range map[string]api.ReasonCode{world.StateStarting: api.ReasonAwaitsNode, world.StateDraining: ""} {
		now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		c, table, _ := nodetest.NewCore(t, now, &[]members.Member{
			{ID: "a", Boot: "b1", Status: members.Alive, Since: now},
			{ID: other, Boot: "b2", Status: members.Alive, Since: now, Tags: map[string]string{"s": state}},
		})
		spec := api.NewJob()
		spec.Name = "late"
		spec.Driver = "missing"
		incarnation := int64(nodetest.Create(t, c, table, spec, now).Stamp.Major)
		nodetest.Tick(c, now)

		auction := action.Auction{Job: "late", Incarnation: incarnation, Slots: []int{0}}
		lot, _ := c.Auctioneer.BeginAuction(auction, now)
		unplaced := bidding.UnplacedSlot{Why: "no node fits", NodeStarting: lot.NodeStarting}
		c.Auctioneer.EndAuction(auction, lot.ID, bidding.Result{Unplaced: []bidding.UnplacedSlot{unplaced}}, now)

		got := status.PendingOf(c.World(now), "late", incarnation)[0]
		if got.Code != want || got.Why != unplaced.Why {
			t.Errorf("the other node is %s: got %+v, want %q with the code %q", state, got, unplaced.Why, want)
		}
	}
}

package bidding_test

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/wire"
)

func someCall() bidding.Call {
	c := call(process("web", mem(1)), 0, 3)
	c.Siblings, c.Zones = map[api.NodeID]int{"n1": 1}, map[string]int{"a": 1}
	return c
}

func someAward() bidding.Award {
	return bidding.Award{
		Wire: wire.MaxVersion, Auction: "a1", Boot: "b1", Seq: 1, Job: []byte("{}"),
		Slots: []bidding.AwardSlot{{Slot: 3, Epoch: 1, Reason: "new"}},
	}
}

// encoded returns m as it is sent, and whether that fits into a frame.
func encoded(t testing.TB, m any) (b []byte, fits bool) {
	t.Helper()
	b, err := json.Marshal(m)
	testkit.Must(t, err)
	return b, len(b) <= wire.MaxFrame
}

func TestMessagesSurviveTheWire(t *testing.T) {
	in := someCall()
	b, _ := encoded(t, in)
	out, err := bidding.Decode[bidding.Call](b)
	if err != nil || !reflect.DeepEqual(in, out) {
		t.Errorf("call: got %+v, %v; want %+v", out, err, in)
	}
	aw := someAward()
	b, _ = encoded(t, aw)
	b = []byte(strings.Replace(string(b), "{", `{"of_a_later_version":[1],`, 1))
	if got, err := bidding.Decode[bidding.Award](b); err != nil || !reflect.DeepEqual(got, aw) {
		t.Errorf("award with an unknown field: got %+v, %v; want %+v", got, err, aw)
	}
}

func TestDecodeRefuses(t *testing.T) {
	type messages struct {
		call   bidding.Call
		award  bidding.Award
		bid    bidding.Bid
		answer bidding.Answer
	}
	decode := func(m messages) error {
		return errors.Join(recode(t, m.call), recode(t, m.award), recode(t, m.bid), recode(t, m.answer))
	}
	for name, change := range map[string]func(*messages){
		"call without an auction":        func(m *messages) { m.call.Auction = "" },
		"a job name that is a path":      func(m *messages) { m.call.Job.Name = "../x" },
		"no slots":                       func(m *messages) { m.call.Slots = nil },
		"slots out of order":             func(m *messages) { m.call.Slots = []int{3, 3} },
		"a slot beyond all":              func(m *messages) { m.call.Slots = []int{1 << 50} },
		"negative memory":                func(m *messages) { m.call.Job.Resources.Memory = -1 },
		"award without a number":         func(m *messages) { m.award.Seq = 0 },
		"award without a job":            func(m *messages) { m.award.Job = nil },
		"award of epoch 0":               func(m *messages) { m.award.Slots[0].Epoch = 0 },
		"award of the epoch of complete": func(m *messages) { m.award.Slots[0].Epoch = bidding.MaxEpoch },
		"award of one slot twice":        func(m *messages) { m.award.Slots = append(m.award.Slots, m.award.Slots[0]) },
		"rising scores":                  func(m *messages) { m.bid.Scores = []float64{.1, .2} },
		"a score above 1":                func(m *messages) { m.bid.Scores = []float64{1.1} },
		"stop first without scores":      func(m *messages) { m.bid.StopFirst = []int{1} },
		"answer for a slot below 0":      func(m *messages) { m.answer.Slots = []bidding.AnswerSlot{{Slot: -1}} },
	} {
		m := messages{someCall(), someAward(), bidding.Bid{Wire: wire.MaxVersion}, bidding.Answer{Wire: wire.MaxVersion}}
		testkit.Must(t, decode(m))
		change(&m)
		if err := decode(m); !errors.Is(err, bidding.ErrMalformed) {
			t.Errorf("%s: got error %v, want ErrMalformed", name, err)
		}
	}
}

// recode encodes m and returns the error of Decode.
func recode[M bidding.Message](t *testing.T, m M) error {
	t.Helper()
	b, _ := encoded(t, m)
	_, err := bidding.Decode[M](b)
	return err
}

func TestDecodeLeavesOtherVersionsUnchecked(t *testing.T) {
	c, err := bidding.Decode[bidding.Call]([]byte(`{"wire":99,"slots":[-1]}`))
	if err != nil || c.Wire != 99 {
		t.Errorf("got wire %d and %v, want 99, so that it can be answered", c.Wire, err)
	}
}

// The largest curve and the largest call must fit a frame.
func TestLargestMessagesFit(t *testing.T) {
	j := process("web", api.Resources{})
	c := call(j, upTo(api.MaxReplicas)...)
	bid := bidding.MakeBid(c, node("n1", mem(1)))
	if len(bid.Scores) != bidding.MaxNodeTasks {
		t.Fatalf("%d scores, want %d: the job needs nothing", len(bid.Scores), bidding.MaxNodeTasks)
	}
	if b, fits := encoded(t, bid); !fits {
		t.Errorf("a bid for %d slots is %d bytes, want at most %d", api.MaxReplicas, len(b), wire.MaxFrame)
	}
	c.Job.Labels = map[string]string{}
	for i := range 900 {
		c.Job.Labels[strings.Repeat("k", 8)+string(rune('a'+i%26))+string(rune('a'+i/26))] = strings.Repeat("v", 256)
	}
	if size, _ := json.Marshal(c.Job); len(size) < 200<<10 {
		t.Fatalf("the job is %d bytes, want one near the limit of %d", len(size), api.MaxJobSize)
	}
	if b, fits := encoded(t, c); !fits {
		t.Errorf("a call is %d bytes, want at most %d", len(b), wire.MaxFrame)
	}
}

func FuzzDecode(f *testing.F) {
	for _, m := range []any{someCall(), someAward(), bidding.MakeBid(someCall(), node("n1", mem(9))),
		bidding.Answer{Wire: wire.MaxVersion, Slots: []bidding.AnswerSlot{{Slot: 1}}}} {
		b, _ := encoded(f, m)
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := bidding.Decode[bidding.Call](b); err == nil && len(c.Slots) < 1000 {
			bid := bidding.MakeBid(c, node("n1", mem(100)))
			if err := bid.Check(); err != nil {
				t.Errorf("the bid for a call that passed is wrong: %v", err)
			}
			again(t, c)
		}
		if m, err := bidding.Decode[bidding.Bid](b); err == nil {
			again(t, m)
		}
		if m, err := bidding.Decode[bidding.Award](b); err == nil {
			for _, s := range m.Slots {
				bidding.DecideAward(m, s, bidding.SlotView{Job: process("web", mem(1)), SameJob: true, Wanted: true}, node("n1", mem(100)))
			}
			again(t, m)
		}
		if m, err := bidding.Decode[bidding.Answer](b); err == nil {
			again(t, m)
		} else if len(err.Error()) > 400 { // the auctioneer keeps it in the auction record
			t.Errorf("an error of %d bytes: %.500v", len(err.Error()), err)
		}
	})
}

// again checks that a message that Decode has passed is passed again after a round trip.
func again[M bidding.Message](t *testing.T, m M) {
	if err := recode(t, m); err != nil {
		t.Errorf("passed once and not again: %v\n%+v", err, m)
	}
}

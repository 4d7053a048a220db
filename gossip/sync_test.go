package gossip_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// syncSide is one side of a sync without a network.
type syncSide struct {
	table   *gossip.Table
	id      string
	boot    string
	members []gossip.Member // without this side
	aside   []gossip.Record
	slow    time.Duration // how far its clock is behind
}

func newSide(id string, recs ...gossip.Record) *syncSide {
	return &syncSide{table: tableOf(testStart, recs), id: id, boot: id + ".1"}
}

// runSync runs a sync, and returns the number of frames.
func runSync(now time.Time, a, b *syncSide) (frames int, err error) {
	return runSyncWith(now, a, b, func(int) {})
}

// runSyncWith is runSync with a function that is called before each turn is processed.
func runSyncWith(now time.Time, a, b *syncSide, between func(turn int)) (frames int, err error) {
	sa, hello := a.table.StartSync(now.Add(-a.slow), gossip.SyncArgs{Peer: b.id, Boot: a.boot, Members: a.members, SendHeard: true})
	sb := b.table.AnswerSync(now.Add(-b.slow), gossip.SyncArgs{Peer: a.id, Boot: b.boot, Members: b.members, SendHeard: true})
	side, session, done := b, sb, 0
	turns := 0
	for turn := []gossip.SyncMessage{hello}; len(turn) > 0; {
		turns++
		between(turns)
		var next []gossip.SyncMessage
		for _, m := range turn {
			frames++
			frame, err := json.Marshal(m)
			if err != nil {
				return frames, err
			}
			if len(frame) > wire.MaxFrame {
				return frames, fmt.Errorf("frame of %d bytes", len(frame))
			}
			if err := wire.Unmarshal(frame, &m); err != nil {
				return frames, err
			}
			out, err := session.Step(now.Add(-side.slow), m)
			if err != nil {
				return frames, err
			}
			side.aside = append(side.aside, out.Quarantined...)
			next = append(next, out.Send...)
			if out.Complete {
				done++
			}
		}
		turn = next
		if session == sb {
			side, session = a, sa
		} else {
			side, session = b, sb
		}
	}
	if done != 2 {
		return frames, fmt.Errorf("%d sides say that the sync completed, want 2", done)
	}
	return frames, nil
}

type fatalf interface{ Fatalf(string, ...any) }

func mustSync(t fatalf, now time.Time, a, b *syncSide) {
	if _, err := runSync(now, a, b); err != nil {
		t.Fatalf("sync %s with %s: %v", a.id, b.id, err)
	}
}

func TestOneSyncMakesTablesEqual(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ra, rb := randomRecords().Draw(t, "a"), randomRecords().Draw(t, "b")
		a, b := newSide("a", ra...), newSide("b", rb...)
		if rapid.Bool().Draw(t, "forget") {
			a.table.Expire(testStart, nil)
		}
		a.table.SetMeta(gossip.Meta{LastSync: testStart.UnixMilli()})
		ra, rb = allRecords(a.table), allRecords(b.table)
		mustSync(t, testStart, a, b)
		got, want := visibleRecords(a.table, testStart), visibleRecords(b.table, testStart)
		if !sameRecords(got, want) {
			t.Fatalf("after a sync a has\n%v\nb has\n%v", got, want)
		}
		if a.table.Digest() != b.table.Digest() {
			t.Fatalf("digests differ after a sync: %v", got)
		}
		c, d := newSide("a", ra...), newSide("b", rb...)
		mustSync(t, testStart, d, c)
		if other := visibleRecords(c.table, testStart); !sameRecords(other, got) {
			t.Fatalf("begun by b, the sync gives\n%v\nbegun by a\n%v", other, got)
		}
		mustSync(t, testStart, a, b) // now each has seen that the other holds the expired tombstones
		if frames, err := runSync(testStart, a, b); err != nil || frames != 2 {
			t.Fatalf("a sync of equal tables takes %d frames (%v), want 2", frames, err)
		}
	})
}

func TestSyncOfLargeTables(t *testing.T) {
	var big []gossip.Record
	for i := range 6 {
		r := jobRecord(fmt.Sprintf("big%d", i), 7, 1, "n1")
		r.Value = []byte(strings.Repeat("x", gossip.MaxValue-i))
		big = append(big, r)
	}
	a, b := newSide("a", append(big, manyRecords(5000)...)...), newSide("b", jobRecord("other", 3, 1, "n2"))
	mustSync(t, testStart, b, a)
	if got, want := b.table.Len(), 5007; got != want || a.table.Digest() != b.table.Digest() {
		t.Errorf("b has %d records, want %d; digests %s and %s", got, want, a.table.Digest(), b.table.Digest())
	}
}

func TestSyncKeepsUnknownBytes(t *testing.T) {
	r := jobRecord("web", 7, 1, "n1")
	r.Value = []byte(`{"from":"a later release","x":[1,2,3]}`)
	a, b := newSide("a", r), newSide("b")
	mustSync(t, testStart, a, b)
	if got, _ := b.table.Get(r.Key); !reflect.DeepEqual(got, r) {
		t.Errorf("got %v, want %v", got, r)
	}
}

func TestSyncRefusesAnotherProtocol(t *testing.T) {
	for name, m := range map[string]gossip.SyncMessage{
		"no hello": {Last: true},
		"a later":  {Hello: &gossip.Hello{Min: 9, Max: 12, Boot: "x"}, Last: true},
		"no boot":  {Hello: &gossip.Hello{Min: 1, Max: 9}, Last: true},
		"gave up":  {Error: "the disk is full"},
		"no last":  {Hello: &gossip.Hello{Min: 1, Max: 9, Boot: "x"}},
	} {
		s := tableOf(testStart).AnswerSync(testStart, gossip.SyncArgs{Peer: "p", Boot: "b"})
		if _, err := s.Step(testStart, m); !errors.Is(err, gossip.ErrProtocol) {
			t.Errorf("%s: %v, want ErrProtocol", name, err)
		}
		if _, err := s.Step(testStart, m); !errors.Is(err, gossip.ErrProtocol) {
			t.Errorf("%s: a step after the error: %v, want ErrProtocol", name, err)
		}
	}
}

func FuzzSyncFrame(f *testing.F) {
	f.Add([]byte(`{"hello":{"min":1,"max":9,"boot":"b","digest":"00"},"last":true}`),
		[]byte(`{"picked":"","heads":[{"k":"j/x","s":{"a":1,"w":"w"}}],"last":true}`))
	f.Add([]byte(`{"hello":{"min":1,"max":9,"boot":"b","floor":5},"last":true}`),
		[]byte(`{"wants":[{"k":"j/web","u":true}],"records":[{"k":"a/web/7/1","s":{"a":1,"w":"w"},"t":0}],"last":true}`))
	f.Add([]byte(`{"hello":{"min":1,"max":9,"boot":"b"},"equal":true,"last":true}`),
		[]byte(`{"refused":["j/web"],"done":true,"last":true}`))
	f.Add([]byte(`{"error":"no"}`), []byte(`[]`))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		for _, initiate := range []bool{false, true} {
			tbl := tableOf(testStart, manyRecords(5))
			s := tbl.AnswerSync(testStart, gossip.SyncArgs{Peer: "p", Boot: "b"})
			if initiate {
				s, _ = tbl.StartSync(testStart, gossip.SyncArgs{Peer: "p", Boot: "b"})
			}
			for _, b := range [][]byte{first, second, second, second} {
				var m gossip.SyncMessage
				if err := wire.Unmarshal(b, &m); err != nil {
					break
				}
				if _, err := s.Step(testStart, m); err != nil {
					break
				}
			}
			tbl.Range("", func(r gossip.Record) bool {
				if err := r.Check(); err != nil {
					t.Errorf("a record that fails its check came in: %v", err)
				}
				return true
			})
		}
	})
}

func BenchmarkSyncEqual10k(b *testing.B) {
	recs := manyRecords(10_000)
	x, y := newSide("x", recs...), newSide("y", recs...)
	for b.Loop() {
		if n, err := runSync(testStart, x, y); err != nil || n != 2 {
			b.Fatalf("%d frames, %v", n, err)
		}
	}
}

func BenchmarkSyncOneOf10k(b *testing.B) {
	recs := manyRecords(10_000)
	x, y := newSide("x", recs...), newSide("y", recs...)
	epoch := uint64(1)
	for b.Loop() {
		epoch++
		x.table.Merge(testStart, slotRecord("web", 7, 5, epoch, "n1"))
		if _, err := runSync(testStart, x, y); err != nil {
			b.Fatal(err)
		}
	}
}

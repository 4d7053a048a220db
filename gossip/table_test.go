package gossip_test

import (
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/internal/gossiptest"
)

var (
	testRules, testStart     = gossiptest.Rules, gossiptest.Start
	jobRecord, slotRecord    = gossiptest.Job, gossiptest.Slot
	tombstoneOf, manyRecords = gossiptest.Tombstone, gossiptest.Many
)

// randomRecords generates records in which equal stamps have equal values.
func randomRecords() *rapid.Generator[[]gossip.Record] {
	one := rapid.Custom(func(t *rapid.T) gossip.Record {
		name := rapid.SampledFrom([]string{"x", "y"}).Draw(t, "name")
		incarnation := rapid.Uint64Range(1, 3).Draw(t, "life")
		writer := rapid.SampledFrom([]string{"n1", "n2"}).Draw(t, "writer")
		if rapid.Bool().Draw(t, "slot") {
			return slotRecord(name, incarnation, rapid.IntRange(1, 2).Draw(t, "i"), rapid.Uint64Range(1, 3).Draw(t, "epoch"), writer)
		}
		r := jobRecord(name, incarnation, rapid.Uint64Range(1, 2).Draw(t, "version"), writer)
		if rapid.IntRange(0, 3).Draw(t, "removed") == 0 {
			age := time.Duration(int(incarnation)*20) * time.Hour // the same for equal stamps; some are expired
			r = tombstoneOf(r, testStart.Add(-age), writer)
		}
		return r
	})
	return rapid.SliceOfN(one, 0, 16)
}

func tableOf(now time.Time, batches ...[]gossip.Record) *gossip.Table {
	t := gossip.NewTable(testRules)
	for _, b := range batches {
		t.Load(now, b...)
	}
	return t
}

func allRecords(t *gossip.Table) []gossip.Record {
	var out []gossip.Record
	t.Range("", func(r gossip.Record) bool { out = append(out, r); return true })
	return out
}

func sameRecords(a, b []gossip.Record) bool {
	return slices.EqualFunc(a, b, func(x, y gossip.Record) bool { return reflect.DeepEqual(x, y) })
}

// visibleRecords returns the records without expired tombstones and their children.
func visibleRecords(t *gossip.Table, now time.Time) []gossip.Record {
	gone := func(key string) bool {
		r, ok := t.Get(key)
		return ok && r.Removed && now.UnixMilli()-r.Time >= t.Retention.Milliseconds()
	}
	return slices.DeleteFunc(allRecords(t), func(r gossip.Record) bool { return gone(r.Key) || gone(testRules.Parent(r.Key)) })
}

func TestMergeOrderDoesNotMatter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a := allRecords(tableOf(testStart, randomRecords().Draw(t, "a")))
		b := allRecords(tableOf(testStart, randomRecords().Draw(t, "b")))
		c := allRecords(tableOf(testStart, randomRecords().Draw(t, "c")))
		abc := allRecords(tableOf(testStart, a, b, c))
		bc := allRecords(tableOf(testStart, b, c))
		for name, got := range map[string][]gossip.Record{
			"c b a":     allRecords(tableOf(testStart, c, b, a)),
			"a (b c)":   allRecords(tableOf(testStart, a, bc)),
			"a b c b a": allRecords(tableOf(testStart, a, b, c, b, a)),
			"one batch": allRecords(tableOf(testStart, slices.Concat(c, a, b))),
		} {
			if !sameRecords(got, abc) {
				t.Fatalf("merging %s gives %v, a b c gives %v", name, got, abc)
			}
		}
	})
}

func TestDigestsAreEqualExactlyForEqualVisibleRecords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a := tableOf(testStart, randomRecords().Draw(t, "a"))
		b := tableOf(testStart, randomRecords().Draw(t, "b"))
		if rapid.Bool().Draw(t, "same") {
			b = tableOf(testStart, allRecords(a))
		}
		now := testStart.Add(time.Duration(rapid.IntRange(0, 30).Draw(t, "hours")) * time.Hour)
		a.Expire(now, []gossip.Member{{ID: "other"}})
		if rapid.Bool().Draw(t, "forget") {
			b.Expire(now, nil) // b drops expired tombstones, a must keep them
		} else {
			b.Expire(now, []gossip.Member{{ID: "other"}})
		}
		same := sameRecords(visibleRecords(a, now), visibleRecords(b, now))
		if got := a.Digest() == b.Digest(); got != same {
			t.Fatalf("equal digests: %v, equal records: %v\n%v\n%v", got, same, visibleRecords(a, now), visibleRecords(b, now))
		}
	})
}

func TestParentsInABatchComeFirst(t *testing.T) {
	tbl := gossip.NewTable(testRules)
	m := tbl.Merge(testStart, slotRecord("web", 7, 1, 1, "n1"), jobRecord("web", 7, 1, "n1"))
	if len(m.Changed) != 2 || m.Changed[0].Key != "j/web" {
		t.Fatalf("news %v, want the job and then its slot", m.Changed)
	}
}

func TestChildrenAreDroppedWithTheirParent(t *testing.T) {
	tbl := tableOf(testStart, []gossip.Record{jobRecord("web", 7, 1, "n1"), slotRecord("web", 7, 1, 1, "n1")})
	m := tbl.Merge(testStart, slotRecord("web", 9, 1, 1, "n2"), jobRecord("web", 9, 1, "n2"))
	if want := []string{"a/web/7/1"}; !slices.Equal(m.Dropped, want) {
		t.Errorf("dropped %v, want %v", m.Dropped, want)
	}
	if len(m.Changed) != 2 {
		t.Errorf("news %v, want the job and the slot of its new life", m.Changed)
	}
	m = tbl.Merge(testStart, slotRecord("web", 7, 1, 2, "n3"))
	if len(m.Refused) != 1 || !errors.Is(m.Refused[0].Err, gossip.ErrNotKept) {
		t.Errorf("a slot of the old life: refused %v, want ErrNotKept", m.Refused)
	}
}

func TestMergeReturnsGreaterRecords(t *testing.T) {
	greater := jobRecord("web", 7, 2, "n1")
	tbl := tableOf(testStart, []gossip.Record{greater})
	m := tbl.Merge(testStart, jobRecord("web", 7, 1, "n1"), gossip.Record{Key: "j/bad"}, greater)
	if len(m.Stale) != 1 || !reflect.DeepEqual(m.Stale[0], greater) {
		t.Errorf("stale %v, want %v", m.Stale, greater)
	}
	if len(m.Refused) != 1 || m.Refused[0].Key != "j/bad" || !errors.Is(m.Refused[0].Err, gossip.ErrShape) {
		t.Errorf("refused %v, want j/bad for its shape", m.Refused)
	}
	if len(m.Changed) != 0 {
		t.Errorf("news %v, want none", m.Changed)
	}
}

func TestRecordsAreCopied(t *testing.T) {
	r := jobRecord("web", 7, 1, "n1")
	want := string(r.Value)
	tbl := gossip.NewTable(testRules)
	m := tbl.Merge(testStart, r)
	got, _ := tbl.Get(r.Key)
	r.Value[0], m.Changed[0].Value[0], got.Value[0] = '!', '!', '!'
	tbl.Range("", func(r gossip.Record) bool { r.Value[0] = '!'; return true })
	if got, _ := tbl.Get(r.Key); string(got.Value) != want {
		t.Errorf("value %q, want %q", got.Value, want)
	}
}

func TestRangeAndSnapshot(t *testing.T) {
	tbl := gossip.NewTable(gossip.Rules{})
	for _, k := range []string{"b/2", "a/1", "b/1", "c/1", "b/3"} {
		tbl.Merge(testStart, gossip.Record{Key: k, Stamp: gossip.Stamp{Writer: "w"}})
	}
	snap := tbl.Snapshot()
	tbl.Merge(testStart, gossip.Record{Key: "b/0", Stamp: gossip.Stamp{Writer: "w"}})
	keys := func(rng func(string, func(gossip.Record) bool)) (out []string) {
		rng("b/", func(r gossip.Record) bool { out = append(out, r.Key); return r.Key != "b/2" })
		return out
	}
	if got, want := keys(snap.Range), []string{"b/1", "b/2"}; !slices.Equal(got, want) {
		t.Errorf("snapshot has %v, want %v", got, want)
	}
	if got, want := keys(tbl.Range), []string{"b/0", "b/1", "b/2"}; !slices.Equal(got, want) {
		t.Errorf("table has %v, want %v", got, want)
	}
}

func TestCheckRefusesWhatJSONWouldChange(t *testing.T) {
	r := gossip.Record{Key: "j/\xff", Stamp: gossip.Stamp{Writer: "w"}}
	if err := r.Check(); !errors.Is(err, gossip.ErrShape) {
		t.Errorf("Check of a key that is not UTF-8: %v, want ErrShape", err)
	}
}

func BenchmarkMerge10k(b *testing.B) {
	recs := manyRecords(10_000)
	for b.Loop() {
		if t := tableOf(testStart, recs); t.Len() != len(recs) {
			b.Fatalf("%d records, want %d", t.Len(), len(recs))
		}
	}
}

// A full table refuses new keys and much larger values. Its records can still be changed and
// removed, and removals make room.
func TestFullTable(t *testing.T) {
	record := func(key string, version uint64, size int) gossip.Record {
		return gossip.Record{
			Key: key, Value: make([]byte, size), Stamp: gossip.Stamp{Major: 1, Minor: version, Writer: "w"},
			Time: testStart.UnixMilli(),
		}
	}
	removed := record("j/a", 9, 1040)
	removed.Removed = true
	tests := []struct {
		name string
		in   gossip.Record
		full bool
	}{
		{"a new key", record("j/c", 1, 0), true},
		{"the same size", record("j/a", 2, 1000), false},
		{"smaller", record("j/a", 2, 10), false},
		{"a little larger", record("j/a", 2, 1040), false},
		{"much larger", record("j/a", 2, 2000), true},
		{"a removal", removed, false},
	}
	for _, bound := range []string{"records", "bytes"} {
		for _, tt := range tests {
			t.Run(bound+"/"+tt.name, func(t *testing.T) {
				tbl := gossip.NewTable(testRules)
				tbl.MaxBytes = 2010
				if bound == "records" {
					tbl.MaxRecords = 2
				}
				if m := tbl.Merge(testStart, record("j/a", 1, 1000), record("j/b", 1, 1000)); len(m.Changed) != 2 {
					t.Fatalf("below the limits: %+v", m.Refused)
				}
				m := tbl.Merge(testStart, tt.in)
				if full := len(m.Refused) == 1 && m.Refused[0].Err == gossip.ErrFull; full != tt.full || full == (len(m.Changed) == 1) {
					t.Errorf("refused %+v, want it full: %v", m.Refused, tt.full)
				}
				tbl.Merge(testStart, record("j/b", 3, 0)) // frees bytes, but no record
				if got := len(tbl.Merge(testStart, record("j/z", 1, 100)).Changed); (got == 1) != (bound == "bytes") {
					t.Errorf("after that %d new keys were taken", got)
				}
				if m := tbl.Load(testStart, record("j/disk", 1, 5000)); len(m.Changed) != 1 {
					t.Error("what is on this node's disk was refused")
				}
			})
		}
	}
}

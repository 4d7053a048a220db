package volumes_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// ids are those of three nodes.
var ids = []api.NodeID{nodetest.Here, nodetest.There, "12D3KooWGXg32yrRxeESAyTxra3m9UgfqwbCn8ue9r2tieto12wW"}

// ask is one question to a member about the volume data: whether it promises the volume.
type ask struct {
	after time.Duration // since the last one
	from  int           // of ids: 0 is the home, and the others have copies
	takes bool
	want  bool
}

// A member promises a volume to its home for as long as it is asked, and to another node only when the home has been silent for as long
// as a promise lasts. Before that it must have run for as long itself.
func TestPromise(t *testing.T) {
	const lasts = time.Minute
	for name, asks := range map[string][]ask{
		"the home is silent":             {{2 * lasts, 0, false, true}, {lasts - 1, 1, true, false}, {1, 1, true, true}},
		"the home asks again":            {{2 * lasts, 0, false, true}, {lasts / 2, 0, false, true}, {lasts / 2, 1, true, false}},
		"two take over":                  {{2 * lasts, 1, true, true}, {0, 2, true, false}, {0, 1, true, true}, {lasts / 4, 2, true, true}},
		"the home is back in that time":  {{2 * lasts, 1, true, true}, {0, 0, false, false}, {lasts / 4, 0, false, true}},
		"the member has just started":    {{lasts - 1, 1, true, false}, {0, 0, false, true}},
		"a node that is not the home":    {{2 * lasts, 1, false, false}},
		"the home wants to take it over": {{2 * lasts, 0, true, false}},
	} {
		t.Run(name, func(t *testing.T) {
			now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
			c, table, _ := nodetest.NewCore(t, now, new([]members.Member))
			home := gossip.Stamp{Major: 1, Minor: 1, Writer: "w"}
			var recs []gossip.Record
			for i, id := range ids {
				r, err := (&record.Member{ID: id, Name: "n", Engine: fmt.Sprint("engineOf", i), Stamp: home}).Record(now)
				if err != nil {
					t.Fatal(err)
				}
				recs = append(recs, r)
			}
			value, err := json.Marshal(record.Volume{Node: ids[0], Quorum: &record.Quorum{Voters: ids, LeaseTime: api.Duration(lasts)}})
			if err != nil {
				t.Fatal(err)
			}
			recs = append(recs, gossip.Record{Key: record.VolumeKey{Name: "data", Engine: "engineOf0"}.TableKey(),
				Value: value, Stamp: home, Time: now.UnixMilli()})
			c.Table.Apply(now, table.Load(now, recs...).Changed, nil)
			for i, q := range asks {
				now = now.Add(q.after)
				got := c.Volumes.Grant(ids[q.from],
					[]effect.LeaseRequest{{Volume: "data", Stamp: home, Failover: q.takes}, {Volume: "other", Stamp: home}}, now)
				if want := map[bool][]string{true: {"data"}}[q.want]; !slices.Equal(got, want) {
					t.Errorf("question %d: got %v, want %v", i, got, want)
				}
				if got := c.Volumes.Grant(ids[q.from], []effect.LeaseRequest{{Volume: "data",
					Stamp: gossip.Stamp{Major: 1, Minor: 2, Writer: "w"}, Failover: q.takes}}, now); len(got) > 0 {
					t.Errorf("question %d with another version of the record: got %v", i, got)
				}
			}
		})
	}
}

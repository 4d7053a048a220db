package index_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// The home of a slot is the node that ran it last, in whatever order the records arrive. A home
// that a user has chosen wins over that.
func TestHomesMerge(t *testing.T) {
	rec := func(node string, stamp gossip.Stamp) gossip.Record {
		return gossip.Record{Key: "h/pg/0", Value: []byte(`{"node":"` + node + `"}`), Stamp: stamp}
	}
	early, late := gossip.Stamp{Mid: record.PinMid(record.SlotKey{Job: "pg", Incarnation: 1 << 40}, 9), Minor: 7, Writer: "b"},
		gossip.Stamp{Mid: record.PinMid(record.SlotKey{Job: "pg", Incarnation: 1 << 40}, 10), Minor: 1, Writer: "a"}
	for _, tt := range []struct {
		name  string
		recs  []gossip.Record
		where api.NodeID
	}{
		{"records in order", []gossip.Record{rec("x", early), rec("y", late)}, "y"},
		{"records in reverse order", []gossip.Record{rec("y", late), rec("x", early)}, "y"},
		{"chosen by a user", []gossip.Record{rec("z", gossip.Stamp{Major: 1, Minor: 1, Writer: "a"}), rec("y", late)}, "z"},
	} {
		x := newIndex(testkit.Quiet())
		for _, r := range tt.recs {
			apply(x, r)
		}
		if h := x.Pin(record.PinKey{Job: "pg"}); h == nil || h.Node != tt.where {
			t.Errorf("%s: the home is %+v, want %s", tt.name, h, tt.where)
		}
	}
	x := newIndex(testkit.Quiet())
	for _, key := range []string{"h/pg/00", "h/pg/-1", "h/pg", "h/PG/0", "h/pg/0/0"} {
		if apply(x, gossip.Record{Key: key, Value: []byte(`{"node":"x"}`), Stamp: late}) {
			t.Errorf("%q is accepted as the key of a home", key)
		}
	}
	if got := (record.PinKey{Job: "pg", Slot: 3}).TableKey(); !strings.HasPrefix(got, "h/") ||
		record.Rules().Parent(got) != "" || !record.Rules().Keep(gossip.Record{Key: got}, gossip.Record{}) {
		t.Errorf("record %s does not stay when its job is removed", got)
	}
}

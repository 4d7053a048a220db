package index_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
)

func FuzzDecodeDismissal(f *testing.F) {
	for _, key := range []string{"d/run_failed/web", "d/data_set_aside/data.n1-20260101-000000", "d/run_failed/web/0", "d/later/x", "d/"} {
		for _, value := range []string{`{"event":7}`, `{"event":"7"}`, "null"} {
			f.Add(key, []byte(value))
		}
	}
	f.Fuzz(func(t *testing.T, key string, value []byte) {
		r := gossip.Record{Key: key, Value: value, Stamp: gossip.Stamp{Major: 7, Minor: 1, Writer: "w"}}
		if r.Check() != nil {
			return
		}
		x := newIndex(testkit.Quiet())
		apply(x, r)
		for k, d := range x.Dismissals {
			if k.TableKey() != key || !x.IsDismissed(k, d.Event) || x.IsDismissed(k, d.Event+1) {
				t.Errorf("%q with %q was read as %+v", key, value, d)
			}
		}
		x.Drop(key)
		if len(x.Dismissals) > 0 {
			t.Errorf("%q has left the table, and stays in the index", key)
		}
	})
}

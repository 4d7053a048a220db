package index_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

func FuzzDecodeStaleWrites(f *testing.F) {
	for _, key := range []string{"sw/" + string(nodetest.ID("n1")), "sw/a/b", "sw/"} {
		for _, value := range []string{`{"writes":[{"job":"db","source":"app"}]}`, `{"writes":7}`, "null"} {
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
		for node := range x.StaleWrites {
			if got := "sw/" + string(node); got != key {
				t.Errorf("got the key %q, want %q", got, key)
			}
		}
	})
}

package index_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Two writes of the switch meet in either order, and the later one may be damaged.
func FuzzIsolation(f *testing.F) {
	f.Add([]byte(`{"isolated":false}`))
	f.Add([]byte(`{"isolated":`))
	f.Fuzz(func(t *testing.T, value []byte) {
		now := time.UnixMilli(1)
		isolate, err := (&record.Isolation{Isolated: true, Stamp: record.Writer("a").FirstStamp(1)}).Record(now)
		testkit.Must(t, err)
		later := gossip.Record{Key: record.IsolationKey, Stamp: record.Writer("b").FirstStamp(2), Value: value}
		decoded, err := record.IsolationKind.Decode(later)
		want := err != nil || decoded.Isolated
		for _, order := range [][2]gossip.Record{{isolate, later}, {later, isolate}} {
			x := index.New("n", now, time.LoadLocation, testkit.Quiet())
			x.Apply(order[0], now)
			x.Apply(order[1], now)
			if got := x.Isolation.Isolated; got != want {
				t.Errorf("got isolated %t, want %t", got, want)
			}
		}
	})
}

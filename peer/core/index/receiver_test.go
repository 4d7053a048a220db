package index_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Whatever a record of a receiver or a delivery has, the index has it under its own key or not at all, and can drop it.
func FuzzDecodeReceiver(f *testing.F) {
	f.Add("n/ntfy", []byte(`{"by":"ci","format":"ntfy","host":"h","url":"AAEC","off":true}`))
	f.Add("n/a/b", []byte(`{"url":7}`))
	f.Add("nd/ntfy/id.boot", []byte(`{"notices":[{"alert":{"id":"a"},"open":true,"times":-1}],"sent_at":"2026-01-02T12:00:00Z"}`))
	f.Add("nd/ntfy", []byte(`null`))
	f.Fuzz(func(t *testing.T, key string, value []byte) {
		r := gossip.Record{Key: key, Value: value, Stamp: gossip.Stamp{Major: 1, Minor: 2, Writer: "w"}}
		if r.Check() != nil {
			return
		}
		x := newIndex(testkit.Quiet())
		apply(x, r)
		for name := range x.Receivers {
			if record.ReceiverPrefix+name != key || !api.ValidReceiverName(name) {
				t.Errorf("%q was read as the receiver %q", key, name)
			}
		}
		for k := range x.Deliveries {
			if k.String() != key {
				t.Errorf("%q was read as the delivery %q", key, k)
			}
		}
		x.Drop(key)
		if len(x.Receivers)+len(x.Deliveries) > 0 {
			t.Errorf("%q is left after it was dropped", key)
		}
	})
}

// The removal of a receiver wins over a concurrent write, in whichever order they arrive.
func TestReceiverWritesMeet(t *testing.T) {
	first := record.Writer("a").FirstStamp(7)
	off := nodetest.Encode(t, (*record.Receiver).Record, &record.Receiver{Name: "r", Disabled: true, Stamp: record.Writer("z").NextStamp(first)})
	removal := record.Writer("a").RemovalStamp(first)
	gone := nodetest.Encode(t, (*record.Receiver).Record, &record.Receiver{Name: "r", Removed: true, Stamp: removal})
	for _, order := range [][2]gossip.Record{{off, gone}, {gone, off}} {
		x := newIndex(testkit.Quiet())
		apply(x, order[0])
		apply(x, order[1])
		if got := x.Receiver("r"); got != nil {
			t.Errorf("got %+v, want that the receiver is removed", got)
		}
	}
}

package record_test

import (
	"reflect"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestReseal(t *testing.T) {
	const w = record.Writer("w")
	for sealName, build := range map[string]func([]byte, gossip.Stamp, bool) record.Value{
		"x": func(b []byte, s gossip.Stamp, removed bool) record.Value {
			return &record.Secret{Name: "x", Values: []record.SealedValue{{Sealed: b, Length: len(b)}}, Stamp: s, Removed: removed}
		},
		"receiver@x": func(b []byte, s gossip.Stamp, removed bool) record.Value {
			return &record.Receiver{Name: "x", URL: b, Stamp: s, Removed: removed}
		},
		"certificate@x": func(b []byte, s gossip.Stamp, removed bool) record.Value {
			return &record.Certificate{Name: "x", Sealed: b, Stamp: s, Removed: removed}
		},
	} {
		seal := func(name string, v record.SealedValue) (record.SealedValue, bool) {
			return record.SealedValue{Sealed: []byte(name)}, string(v.Sealed) != name
		}
		old := build([]byte("old"), w.FirstStamp(7), false)
		next := build([]byte(sealName), w.NextStamp(w.FirstStamp(7)), false)
		want, err := next.Record(nodetest.Now)
		testkit.Must(t, err)
		for range 2 { // old must stay as it is
			if got, err := w.Reseal(want.Key, old, seal, nodetest.Now); err != nil || !reflect.DeepEqual(got, &want) {
				t.Errorf("Reseal(%+v) = %+v, %v, want %+v", old, got, err, want)
			}
		}
		for _, v := range []record.Value{nil, next, build([]byte("old"), w.FirstStamp(7), true)} {
			if got, err := w.Reseal(want.Key, v, seal, nodetest.Now); got != nil || err != nil {
				t.Errorf("Reseal(%+v) = %+v, %v, want nothing", v, got, err)
			}
		}
	}
}

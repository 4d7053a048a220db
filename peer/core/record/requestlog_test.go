package record_test

import (
	"testing"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Settings that can be read are valid, and a restore keeps them.
func FuzzRequestLog(f *testing.F) {
	f.Add([]byte(`{"mode":"off"}`))
	f.Add([]byte(`{"mode":"loud"}`))
	f.Fuzz(func(t *testing.T, value []byte) {
		r := gossip.Record{Key: "request-log", Value: value, Stamp: record.Writer("w").FirstStamp(1)}
		want, err := record.RequestLogKind.Decode(r)
		if err != nil {
			return
		}
		want.Stamp = record.Writer("w").FirstStamp(2)
		if got, err := record.Restore(r, nil, want.Stamp); err != nil || want.Validate() != nil || *got.(*record.RequestLog) != *want {
			t.Errorf("got %+v and %v, want valid settings like %+v", got, err, want)
		}
	})
}

package record_test

import (
	"bytes"
	"testing"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// TestSign wants a record to name the token of its own version only, and to stay readable.
func TestSign(t *testing.T) {
	m := &record.Member{ID: nodetest.Somebody, Name: "vps1", Labels: map[string]string{},
		UserLabels: map[string]string{"zone": "eu"}, Stamp: gossip.Stamp{Major: 1}}
	plain, err := m.Record(nodetest.Now)
	if err != nil {
		t.Fatal(err)
	}
	for _, by := range []string{"", "ci"} {
		got, err := record.DecodeMember(record.Sign(plain, by))
		if err != nil || got.By != by || got.UserLabels["zone"] != "eu" {
			t.Fatalf("signed by %q: %+v, %v", by, got, err)
		}
		if next, err := got.Record(nodetest.Now); err != nil || !bytes.Equal(next.Value, plain.Value) {
			t.Errorf("the next version after one of %q is %s, %v, want it without a name", by, next.Value, err)
		}
	}
	full := gossip.Record{Key: plain.Key, Value: append([]byte("{"), make([]byte, gossip.MaxValue-1)...)}
	if got := record.Sign(full, "ci"); len(got.Value) > gossip.MaxValue {
		t.Errorf("a full record has %d bytes once it is signed, and the table takes %d", len(got.Value), gossip.MaxValue)
	}
}

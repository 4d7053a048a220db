package index_test

import (
	"strings"
	"testing"
	"unicode"

	p2ppeer "github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Records and messages may come from nodes of any release, and from anybody who has the secret of
// the cluster. So a node must be able to cope with any bytes.

// maxInput bounds inputs in bytes, so that they fit into a record or a frame even when escaped.
const maxInput = 64 << 10

// checkError checks that an error is short and printable, since it is logged and shown to users.
func checkError(t *testing.T, err error) {
	t.Helper()
	if s := err.Error(); len(s) > 500 || strings.ContainsFunc(s, unicode.IsControl) {
		t.Errorf("an error of %d bytes is too long or has control characters: %.600q", len(s), s)
	}
}

func FuzzDecodeMember(f *testing.F) {
	good := nodetest.Encode(f, (*record.Member).Record, &record.Member{ID: nodetest.Somebody, Name: "vps1", Address: "192.0.2.1:7071", Labels: map[string]string{"zone": "a"}, DrainDeadline: nodetest.Now, Stamp: gossip.Stamp{Major: 1, Writer: "w"}})
	id, err := p2ppeer.Decode(nodetest.Somebody)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good.Key, good.Value)
	other := "m/" + p2ppeer.ToCid(id).String() // another spelling of the same id
	f.Add(other, good.Value)
	f.Add("m/"+strings.Repeat("\x1b", 400), good.Value)
	f.Add(good.Key, []byte(`{"drain_by":"`+strings.Repeat("9", 1000)+`"}`))
	f.Add(good.Key, []byte(`{"name":"<","labels":null,"given":{"a":""},"drain_by":"0001-01-01T00:00:00+01:00"}`))
	f.Fuzz(func(t *testing.T, key string, value []byte) {
		r := gossip.Record{Key: key, Value: value, Stamp: gossip.Stamp{Major: 1, Minor: 2, Writer: "w"}}
		if r.Check() != nil || len(value) > maxInput {
			return
		}
		x := newIndex(testkit.Quiet())
		apply(x, good)
		apply(x, r)
		if members := len(x.Members); members > 1 && key == other {
			t.Errorf("two spellings of one id are %d members", members)
		}
		m, err := record.DecodeMember(r)
		if err != nil {
			checkError(t, err)
			return
		}
		if id, err := p2ppeer.Decode(string(m.ID)); err != nil || key != record.MemberKey(api.NodeID(id.String())) {
			t.Errorf("%q was read as the record of %s", key, id)
		}
		again, err := record.DecodeMember(nodetest.Encode(t, (*record.Member).Record, m))
		if err != nil || !(*record.Member).SameContent(again, m) || again.ID != m.ID || again.Stamp != m.Stamp {
			t.Errorf("got %+v, %v, want %+v", again, err, m)
		}
	})
}

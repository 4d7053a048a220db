package presence_test

import (
	"reflect"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/presence"
)

// FuzzPeerBook decodes any peer book. What is accepted must survive writing and reading it again.
func FuzzPeerBook(f *testing.F) {
	good, err := presence.EncodeBook(memberAt("a", "192.0.2.1:7", members.Alive), memberAt("b", "[2001:db8::1]:7", members.Alive))
	testkit.Must(f, err)
	f.Add(good)
	for _, b := range []string{`{"version":1}`, `{"version":2}`,
		`{"version":1,"peers":{"a":{"addr":"[fe80::1%eth0]:0","seen":"9999-12-31T23:59:59+23:59"}}}`,
		`{"version":1,"peers":{"../a":{"addr":"192.0.2.1:7"}}}`} {
		f.Add([]byte(b))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		book, ok := presence.ParseBook(b)
		if !ok {
			return
		}
		var seen []members.Member
		for id, at := range book {
			seen = append(seen, members.Member{ID: id, Addr: at.Addr(), GossipPort: int(at.Port()), Status: members.Alive})
		}
		b, err := presence.EncodeBook(seen...)
		testkit.Must(t, err)
		if again, ok := presence.ParseBook(b); !ok || !reflect.DeepEqual(again, book) {
			t.Errorf("%v becomes %v", book, again)
		}
		for id, at := range book {
			if at.Port() != 0 && presence.CheckAddress(at.String()) != nil {
				t.Errorf("%s cannot be called at %s", id, at)
			}
		}
	})
}

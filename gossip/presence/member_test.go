package presence_test

import (
	"net/netip"
	"reflect"
	"testing"

	"github.com/hashicorp/serf/serf"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// FuzzMemberTags reads members of Serf with any name, address and tags. What is accepted must stay
// the same when this node passes it on, and must fit into the peer book.
func FuzzMemberTags(f *testing.F) {
	one := members.Member{
		ID: "12D3KooWA", Boot: "b1", Started: 1763842000000, Addr: netip.MustParseAddr("192.0.2.1"), GossipPort: 7071,
		PeerPort: 7072, Versions: wire.Versions{Min: 1, Max: 2},
	}
	for _, status := range []serf.MemberStatus{serf.StatusAlive, serf.StatusFailed} {
		s := presence.SerfMember(one)
		f.Add(s.Name, []byte(s.Addr), s.Port, int(status), s.Tags[".b"], s.Tags[".p"], s.Tags[".w"], "n", "vps1")
	}
	f.Add("a.b", make([]byte, 16), uint16(0), 1, "-zz", "0", "", ".f", "--")
	f.Add("a.b.c", []byte{1, 2, 3}, uint16(1), 9, "", "70000", "2-1", "", "")
	f.Fuzz(func(t *testing.T, name string, addr []byte, port uint16, status int, started, peerPort, wire, key, value string) {
		s := serf.Member{
			Name: name, Addr: addr, Port: port, Status: serf.MemberStatus(status),
			Tags: map[string]string{key: value, ".b": started, ".p": peerPort, ".w": wire},
		}
		m, ok := presence.ParseMember(s)
		if !ok {
			return
		}
		if !m.Addr.IsValid() || m.PeerPort < 0 || m.PeerPort > 65535 || m.Versions.Min > m.Versions.Max {
			t.Errorf("%+v was read as %+v", s, m)
		}
		again, ok := presence.ParseMember(presence.SerfMember(m))
		again.Status = m.Status
		if !ok || !reflect.DeepEqual(again, m) {
			t.Errorf("%+v became %+v", m, again)
		}
		m.Status = members.Alive
		b, err := presence.EncodeBook(m)
		testkit.Must(t, err)
		if book, ok := presence.ParseBook(b); !ok || book[m.ID].Addr() != m.Addr {
			t.Errorf("a book with %+v cannot be read: %s", m, b)
		}
	})
}

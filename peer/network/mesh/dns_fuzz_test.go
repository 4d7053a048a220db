package mesh_test

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

// FuzzQuery sends anything to the DNS server of a project, as each of its tasks can. The server
// answers that query or none, and gives the address of a service only for its name.
func FuzzQuery(f *testing.F) {
	const header = 12
	for _, q := range []*dns.Msg{
		new(dns.Msg).SetQuestion("db.", dns.TypeA),
		new(dns.Msg).SetQuestion("DB.shop.", dns.TypeAAAA).SetEdns0(4096, true),
		new(dns.Msg).SetQuestion("www.example.test.", dns.TypeA),
		new(dns.Msg).SetQuestion("1.9.7.10.in-addr.arpa.", dns.TypePTR),
		new(dns.Msg).SetNotify("."),
	} {
		q.Id = 7
		b, err := q.Pack()
		testkit.Must(f, err)
		f.Add(b)
	}
	f.Add([]byte{0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0})               // announces a question, and has none
	f.Add([]byte{0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0xc0, header}) // a name that points to itself
	upstream := serveDNS(f, dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		_ = w.WriteMsg(new(dns.Msg).SetRcode(q, dns.RcodeNameError))
	}))
	n := start(f, newFleet(f), filepath.Join(f.TempDir(), "addresses.json"), upstream)
	n.Set([]api.NamedService{service("shop", "db", []int{5432})}, []string{"shop"})
	server := n.prepare("shop")
	db := n.address(server, "db")
	f.Fuzz(func(t *testing.T, query []byte) {
		c, err := n.gateway.Load().connect(t.Context(), "tcp", netip.AddrPortFrom(server, 53))
		testkit.Must(t, err)
		defer c.Close()
		testkit.Must(t, c.SetDeadline(time.Now().Add(testkit.Soon)))
		query = query[:min(len(query), dns.MaxMsgSize)]
		_, err = c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(query))), query...))
		testkit.Must(t, errors.Join(err, c.(*net.TCPConn).CloseWrite()))
		m, err := (&dns.Conn{Conn: c}).ReadMsg()
		if errors.Is(err, io.EOF) {
			return
		}
		if m == nil || !m.Response || m.Id != binary.BigEndian.Uint16(query) {
			t.Fatalf("got %v, %v, want an answer to the query", m, err)
		}
		for _, rr := range m.Answer {
			if a, ok := rr.(*dns.A); !ok || a.A.String() != db.String() || !strings.Contains(strings.ToLower(a.Hdr.Name), "db") {
				t.Errorf("got the record %v, want only %s for a name of the service", rr, db)
			}
		}
	})
}

package mesh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"time"

	// Its author has frozen this version, and works on codeberg.org/miekg/dns. The present release of that needs Go 1.27, and
	// it would add 1 MB to a program at its limit of size, since Serf needs this version too.
	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/fairlimit"
)

const (
	answerTTL = 60   // seconds; less than addresses are kept
	udpSize   = 1232 // bytes of a packet that pass everywhere
)

// serveDNS answers the queries of one project, over UDP and TCP, until the result is closed.
func (n *Names) serveDNS(g *gateway, at place) (io.Closer, error) {
	packets, err := g.ListenPacket(at.at)
	if err != nil {
		return nil, err
	}
	l, err := g.Listen(at.at)
	if err != nil {
		return nil, errors.Join(err, packets.Close())
	}
	h := dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		from, _ := netip.ParseAddrPort(w.RemoteAddr().String())
		_ = w.WriteMsg(n.respond(g, at, from.Addr().Unmap(), w.LocalAddr().Network(), q)) // a client that has gone asks again if it must
	})
	d := &dnsServer{packets, l, [2]*dns.Server{
		{PacketConn: borrowedPackets{packets}, UDPSize: dns.DefaultMsgSize, Handler: h},
		{Listener: borrowedListener{l, n.clients}, Handler: h},
	}}
	for _, s := range d.servers {
		n.carried.Go(func() { _ = s.ActivateAndServe() }) // until Close
	}
	return d, nil
}

// respond returns the answer to a query that came from an address to a place. It may have to ask others.
func (n *Names) respond(g *gateway, at place, from netip.Addr, network string, q *dns.Msg) *dns.Msg {
	if len(q.Question) != 1 { // the server only checks how many the header announces
		return reply(q, dns.RcodeFormatError)
	}
	name := strings.TrimSuffix(q.Question[0].Name, ".")
	asker := n.asker(g.ctx, n.plan.Load().places[at].project, from, name)
	p := n.plan.Load()
	s, each := p.lookUp(asker, name)
	if s == nil && !inside(name) {
		ctx, end := n.queries.Begin(g.ctx, from.String())
		defer end()
		if ctx.Err() != nil && g.ctx.Err() == nil {
			n.refuse(p.nameOf(p.places[at]), p.places[at], fmt.Errorf("too many queries wait for an answer, and %s has most of them", from))
		}
		m := n.forward(ctx, g, q, network)
		if m.Rcode != dns.RcodeSuccess {
			s, each = p.hosts.lookUp(asker, name)
		}
		if s == nil {
			return m
		}
	}
	var m *dns.Msg
	switch {
	case each:
		m = n.answerTasks(p, s, asker, q)
	case s != nil && !p.addresses[s.Job].IsValid():
		m = n.give(s.Job).answer(s, asker, q)
	default:
		m = p.answer(s, asker, q)
	}
	if len(m.Answer) > 0 {
		n.keep()
	}
	return fit(m, q, network)
}

// fit cuts m down to what the client takes that has sent q over that network. A client whose answer is cut off over UDP asks
// again over TCP.
func fit(m, q *dns.Msg, network string) *dns.Msg {
	size := uint16(dns.MinMsgSize)
	if network != "udp" {
		size = dns.MaxMsgSize
	} else if o := q.IsEdns0(); o != nil {
		size = max(size, o.UDPSize())
	}
	m.Truncate(int(size))
	return m
}

// give gives a service its address, and returns the plan with it. A service gets one only when somebody asks for its
// name, since some networks have fewer addresses than a cluster has services.
func (n *Names) give(job string) *plan {
	n.mu.Lock()
	defer n.mu.Unlock()
	touch(n.book.Services, job, time.Now())
	n.apply()
	return n.plan.Load()
}

// dnsServer answers over UDP and over TCP.
type dnsServer struct {
	packets  net.PacketConn
	listener net.Listener
	servers  [2]*dns.Server
}

// Close does not wait for queries that are being answered.
func (d *dnsServer) Close() error {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	for _, s := range d.servers {
		_ = s.ShutdownContext(ended) // fails if the server has not started yet, or still answers a query
	}
	return errors.Join(d.packets.Close(), d.listener.Close())
}

// Servers close their sockets when the last query is answered. By then, the next server may have the
// address. So they only borrow the sockets.
type (
	borrowedPackets  struct{ net.PacketConn }
	borrowedListener struct {
		net.Listener
		clients *fairlimit.Limit
	}
)

func (borrowedPackets) Close() error  { return nil }
func (borrowedListener) Close() error { return nil }

// Accept returns the next connection that may stay open.
func (l borrowedListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		from, _ := netip.ParseAddrPort(c.RemoteAddr().String())
		ctx, end := l.clients.Begin(context.Background(), from.Addr().Unmap().String())
		context.AfterFunc(ctx, func() { c.Close() })
		if ctx.Err() == nil {
			return &dnsClient{c, end}, nil
		}
	}
}

// dnsClient is a connection that counts until it is closed.
type dnsClient struct {
	net.Conn
	end func()
}

func (c *dnsClient) Close() error {
	c.end()
	return c.Conn.Close()
}

// answer returns the answer to a query for a service. Without one, that says that there is no such name.
func (p *plan) answer(s *api.NamedService, asker Task, q *dns.Msg) *dns.Msg {
	ask := q.Question[0]
	m := reply(q, dns.RcodeSuccess)
	m.Authoritative = true
	if s == nil {
		m.Rcode = dns.RcodeNameError
		return m
	}
	address := p.addresses[s.Job]
	if asker.Only && asker.Job == s.Job { // programs listen on their own name
		address = asker.Address
	}
	switch {
	case !address.IsValid(): // all are in use
		m.Rcode = dns.RcodeServerFailure
	case ask.Qtype == dns.TypeA && ask.Qclass == dns.ClassINET:
		m.Answer = []dns.RR{record(ask, address, answerTTL)}
	}
	return m
}

// record returns the record that answers a question with an address of IPv4, which is good for ttl seconds.
func record(ask dns.Question, address netip.Addr, ttl uint32) dns.RR {
	return &dns.A{Hdr: dns.RR_Header{Name: ask.Name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: ttl}, A: address.AsSlice()}
}

// reply returns an answer to q without records.
func reply(q *dns.Msg, code int) *dns.Msg {
	m := new(dns.Msg).SetRcode(q, code)
	m.RecursionAvailable = true
	if o := q.IsEdns0(); o != nil {
		m.SetEdns0(udpSize, o.Do())
	}
	return m
}

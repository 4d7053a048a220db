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

	// Serf needs this module too, so its successor, codeberg.org/miekg/dns, would only add a second DNS library to the binary.
	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/fairlimit"
)

const (
	answerTTL = 60   // seconds; less than addresses are kept
	udpSize   = 1232 // bytes of a packet that pass everywhere
)

// serveDNS answers the queries of one project, over UDP and TCP, until the result is closed.
func (m *Mesh) serveDNS(g *gateway, at endpoint) (io.Closer, error) {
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
		_ = w.WriteMsg(m.respond(g, at, from.Addr().Unmap(), w.LocalAddr().Network(), q)) // a client that has gone asks again if it must
	})
	d := &dnsServer{packets, l, [2]*dns.Server{
		{PacketConn: borrowedPackets{packets}, UDPSize: dns.DefaultMsgSize, Handler: h},
		{Listener: borrowedListener{l, m.clients}, Handler: h},
	}}
	for _, s := range d.servers {
		m.serving.Go(func() { _ = s.ActivateAndServe() }) // until Close
	}
	return d, nil
}

// respond returns the answer to a DNS query that came from an address to an endpoint. Names that belong to no
// service may be forwarded to the machine's DNS servers.
func (m *Mesh) respond(g *gateway, at endpoint, from netip.Addr, network string, q *dns.Msg) *dns.Msg {
	if len(q.Question) != 1 { // the server only checks how many the header announces
		return reply(q, dns.RcodeFormatError)
	}
	name := strings.TrimSuffix(q.Question[0].Name, ".")
	m.awaitReplica(g.ctx, from, name)
	asker, ok := m.asker(g.ctx, m.plan.Load().endpoints[at].project, from, name)
	if !ok {
		return reply(q, dns.RcodeServerFailure)
	}
	p := m.plan.Load()
	s, each, denied := m.resolve(p.directory, asker, q.Question[0])
	if s == nil && !denied && !isInternalName(name) { // outside, db.shop may be somebody else's
		ctx, end := m.queries.Begin(g.ctx, from.String())
		defer end()
		if ctx.Err() != nil && g.ctx.Err() == nil {
			m.refuse(p.nameOf(p.endpoints[at]), p.endpoints[at],
				fmt.Errorf("too many pending DNS queries, most of them from %s", from))
		}
		msg := m.forwardFor(ctx, asker, g, q, network)
		if msg.Rcode != dns.RcodeSuccess {
			s, each, _ = m.resolve(p.hosts, asker, q.Question[0])
		}
		if s == nil {
			return msg
		}
	}
	var msg *dns.Msg
	switch {
	case each:
		msg = m.answerTasks(p, s, asker, q)
	case s != nil && !p.addresses[s.Job].IsValid():
		msg = m.assignAddress(s.Job).answer(s, asker, q)
	default:
		msg = p.answer(s, asker, q)
	}
	if len(msg.Answer) > 0 {
		m.flush()
	}
	return truncate(msg, q, network)
}

// truncate cuts the answer down to the size that the client of q accepts over that network. A client whose answer
// is truncated over UDP asks again over TCP.
func truncate(msg, q *dns.Msg, network string) *dns.Msg {
	size := uint16(dns.MinMsgSize)
	if network != "udp" {
		size = dns.MaxMsgSize
	} else if o := q.IsEdns0(); o != nil {
		size = max(size, o.UDPSize())
	}
	msg.Truncate(int(size))
	return msg
}

// assignAddress gives a service its virtual IP address, and returns the plan that has it. A service gets one only
// when its name is first resolved, since some networks have fewer addresses than a cluster has services.
func (m *Mesh) assignAddress(job string) *plan {
	m.mu.Lock()
	defer m.mu.Unlock()
	touch(m.book.Services, job, time.Now())
	m.apply()
	return m.plan.Load()
}

// dnsServer answers over UDP and over TCP.
type dnsServer struct {
	packets  net.PacketConn
	listener net.Listener
	servers  [2]*dns.Server
}

// Close does not wait for queries that are being answered.
func (d *dnsServer) Close() error {
	d.stopReading()
	return errors.Join(d.packets.Close(), d.listener.Close())
}

// stopReading has d read no more queries. It answers those that it has.
func (d *dnsServer) stopReading() {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	for _, s := range d.servers {
		_ = s.ShutdownContext(ended) // fails if the server has not started yet, or still answers a query
	}
}

// borrowedPackets and borrowedListener wrap sockets so that a dns.Server cannot close them. It would do so only
// after its last query, when the next server may have the address already.
type (
	borrowedPackets  struct{ net.PacketConn }
	borrowedListener struct {
		net.Listener
		clients *fairlimit.Limit
	}
)

func (borrowedPackets) Close() error  { return nil }
func (borrowedListener) Close() error { return nil }

// Accept returns the next connection that the limit of DNS clients admits, and closes the others.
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

// dnsClient is a TCP connection that counts against the limit of DNS clients until it is closed.
type dnsClient struct {
	net.Conn
	end func()
}

func (c *dnsClient) Close() error {
	c.end()
	return c.Conn.Close()
}

// answer returns the DNS answer to a query for the service s, or NXDOMAIN if s is nil.
func (p *plan) answer(s *api.NamedService, asker Task, q *dns.Msg) *dns.Msg {
	ask := q.Question[0]
	msg := reply(q, dns.RcodeSuccess)
	msg.Authoritative = true
	if s == nil {
		msg.Rcode = dns.RcodeNameError
		return msg
	}
	address := p.addresses[s.Job]
	if asker.Only && asker.Job == s.Job { // programs listen on their own name
		address = asker.Address
	}
	switch {
	case !address.IsValid(): // all are in use
		msg.Rcode = dns.RcodeServerFailure
	case ask.Qtype == dns.TypeA && ask.Qclass == dns.ClassINET:
		msg.Answer = []dns.RR{record(ask, address, answerTTL)}
	}
	return msg
}

// record returns the A record that answers a question with address, for ttl seconds.
func record(ask dns.Question, address netip.Addr, ttl uint32) dns.RR {
	return &dns.A{Hdr: dns.RR_Header{Name: ask.Name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: ttl}, A: address.AsSlice()}
}

// reply returns an answer to q without records.
func reply(q *dns.Msg, code int) *dns.Msg {
	msg := new(dns.Msg).SetRcode(q, code)
	msg.RecursionAvailable = true
	if o := q.IsEdns0(); o != nil {
		msg.SetEdns0(udpSize, o.Do())
	}
	return msg
}

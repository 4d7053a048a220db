package mesh

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"
)

const (
	forwardTimeout = 5 * time.Second // for an answer from outside the cluster; as long as clients wait
	hedgeDelay     = time.Second     // for one server, before the next is asked as well
)

// engineDNS is the DNS server that the engine has in each container.
var engineDNS = netip.MustParseAddrPort("127.0.0.11:53")

// forward answers q as the DNS servers of the machine do, over the protocol by which q came. If ctx ends, the
// answer is a failure.
//
// The engine's own server would not do: in the gateway it answers with the addresses of other containers
// for their host names, such as www.example.org, and it never hears of new servers of the machine. It is
// asked only for the names of containers by their addresses, and if the machine has no server.
func (m *Mesh) forward(ctx context.Context, g *gateway, q *dns.Msg, network string) *dns.Msg {
	ctx, cancel := context.WithTimeout(ctx, m.forwardTimeout)
	defer cancel()
	servers := m.cfg.Resolvers()
	dial := func(server string) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, network, server) }
	if len(servers) == 0 || g.isTaskReverseQuery(q.Question[0]) {
		servers = []string{"engine"}
		dial = func(string) (net.Conn, error) { return g.Dial(ctx, netip.AddrPort{}, engineDNS) }
	}
	msg := askAll(ctx, servers, func(server string) *dns.Msg {
		c, err := dial(server) // a new socket for each query, which no firewall takes for an old one
		if err != nil {
			return nil
		}
		defer c.Close()
		defer context.AfterFunc(ctx, func() { c.Close() })()
		ask := q.Copy() // which changes while it is sent
		ask.Id = dns.Id()
		client := dns.Client{Timeout: m.forwardTimeout}
		msg, _, err := client.ExchangeWithConnContext(ctx, ask, &dns.Conn{Conn: c, UDPSize: dns.MaxMsgSize})
		if err != nil {
			return nil
		}
		return msg
	})
	if msg == nil {
		return reply(q, dns.RcodeServerFailure)
	}
	msg.Id = q.Id
	return truncate(msg, q, network)
}

// askAll asks the servers one after the other, and returns the first answer that says whether the name exists.
// If there is none until ctx ends, it returns another answer, or nil. A server that is slow may still answer
// when the next ones have been asked.
func askAll(ctx context.Context, servers []string, ask func(server string) *dns.Msg) *dns.Msg {
	answers := make(chan *dns.Msg, len(servers))
	var other *dns.Msg
	for asked, answered := 0, 0; answered < len(servers) && ctx.Err() == nil; {
		var late <-chan time.Time
		if asked < len(servers) {
			server := servers[asked]
			go func() { answers <- ask(server) }()
			asked++
			late = time.After(hedgeDelay)
		}
		select {
		case msg := <-answers:
			answered++
			if msg != nil && (msg.Rcode == dns.RcodeSuccess || msg.Rcode == dns.RcodeNameError) {
				return msg
			} else if msg != nil {
				other = msg
			}
		case <-late:
		case <-ctx.Done():
			return other
		}
	}
	return other
}

// isTaskReverseQuery reports whether q is a reverse DNS query for an address in the network of the tasks.
func (g *gateway) isTaskReverseQuery(q dns.Question) bool {
	reversed, is := strings.CutSuffix(strings.ToLower(q.Name), ".in-addr.arpa.")
	if !is {
		return false
	}
	parts := strings.Split(reversed, ".")
	slices.Reverse(parts)
	address, err := netip.ParseAddr(strings.Join(parts, "."))
	all := g.Addresses() // containers have the other half of the network
	return err == nil && netip.PrefixFrom(all.Addr(), all.Bits()-1).Masked().Contains(address)
}

package httpproxy

import (
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// ownNetworksAge is how long the node's IPv6 networks are remembered. Providers change the prefix of a home network at any time.
const ownNetworksAge = 10 * time.Second

// notPrivate is the reason for a client that a private route rejects.
const notPrivate = "this name is served only to private networks; to change that, add allow=NETWORK or allow=all to the domain"

var privateNetworks = api.Domain{Allow: api.AllowPrivate}.AllowedNetworks()

// privateClients decides who may use a route with Guards.Private. It is safe for concurrent use.
type privateClients struct {
	addresses func() ([]net.Addr, error) // of this node

	mu     sync.Mutex
	own    []netip.Prefix // the /64 of each IPv6 address
	readAt time.Time
}

// has reports whether the client is in a private network, or in an IPv6 /64 of this node. Devices at home use such global addresses.
func (p *privateClients) has(c client) bool {
	if c.hidden {
		return false
	}
	return isIn(privateNetworks, c.address) || c.address.Is6() && isIn(p.ownNetworks(), c.address)
}

func (p *privateClients) ownNetworks() []netip.Prefix {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.readAt) < ownNetworksAge {
		return p.own
	}

	addresses, _ := p.addresses() // without them, only private networks are admitted
	p.own = nil
	p.readAt = time.Now()
	for _, address := range addresses {
		prefix, err := netip.ParsePrefix(address.String())
		if err == nil && prefix.Addr().Is6() {
			p.own = append(p.own, netip.PrefixFrom(prefix.Addr(), 64))
		}
	}
	return p.own
}

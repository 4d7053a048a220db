package peer

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/transport"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
	"github.com/libp2p/go-libp2p/p2p/net/connmgr"
	"github.com/libp2p/go-libp2p/x/rate"

	"github.com/exitae337/orchestergo/gossip/p2p"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/tunnel"
	"github.com/exitae337/orchestergo/peer/internal/mesh"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// openHost opens the node's libp2p host. It uses only TCP, which shows within milliseconds that a
// process has died. Noise runs inside the cluster's private network, so nobody without the secret
// gets as far as a handshake. It has none of libp2p's services for the open internet: orch has its own relays.
func openHost(cfg Config, circuits *p2p.Circuits, filter *p2p.Filter) (host.Host, error) {
	listen := "" // everywhere
	if ip := net.ParseIP(cfg.Bind); ip != nil && !ip.IsUnspecified() {
		family := "ip4"
		if ip.To4() == nil {
			family = "ip6"
		}
		listen = fmt.Sprintf("/%s/%s/tcp/%d", family, ip, cfg.PeerPort)
	}
	// Check the port first, since libp2p logs a lot if it is taken.
	if err := presence.CheckPort(context.Background(), "tcp", cfg.Bind, cfg.PeerPort, "--peer-port"); err != nil {
		return nil, err
	}
	limits, err := openLimits()
	if err != nil {
		return nil, err
	}
	conns, err := connmgr.NewConnManager(2048, 4096)
	if err != nil {
		return nil, fmt.Errorf("open libp2p: %w", err)
	}
	h, err := p2p.Open(p2p.Config{
		Listen: listen, Port: cfg.PeerPort, Key: cfg.Dir.Key, Network: cfg.Secret.NetworkKey(),
		Limits: limits, Conns: conns, Circuits: circuits, Filter: filter, UserAgent: "orch/" + cfg.Version.Version,
	})
	if err != nil && strings.Contains(err.Error(), "address already in use") {
		return nil, fmt.Errorf("port %d/tcp is in use by another program: choose --peer-port", cfg.PeerPort)
	}
	return h, err
}

// Limits of connections from and to one address. Many nodes may share an address, behind a router
// or on one machine, and they all connect at once when a link is back. libp2p's own limits are
// meant for strangers: 8 connections, and after 16 attempts one in five seconds.
const (
	connsPerAddress = 1024 // at a time
	dialBurst       = 512  // attempts at once
	dialRate        = 16   // attempts a second, from then on
)

// openLimits limits the connections and streams of all addresses together, and the connections of
// each. So a client without the secret, which is cut off after some seconds each time, cannot use
// up all connections from one address.
func openLimits() (network.ResourceManager, error) {
	limits := rcmgr.DefaultLimits
	limits.SystemBaseLimit.Conns, limits.SystemBaseLimit.ConnsInbound, limits.SystemBaseLimit.ConnsOutbound = 4096, 2048, 2048
	limits.SystemBaseLimit.FD = 4096
	limits.SystemBaseLimit.Streams, limits.SystemBaseLimit.StreamsInbound, limits.SystemBaseLimit.StreamsOutbound = 16384, 8192, 8192
	limits.TransientBaseLimit.Conns, limits.TransientBaseLimit.ConnsInbound, limits.TransientBaseLimit.ConnsOutbound = 2048, 1024, 1024
	limits.TransientBaseLimit.FD = 2048
	tunnel.AddLimits(&limits)
	rpc.AddLimits(&limits)
	one := func(bits int) []rcmgr.ConnLimitPerSubnet {
		return []rcmgr.ConnLimitPerSubnet{{PrefixLength: bits, ConnCount: connsPerAddress}}
	}
	calls := func(bits int) []rate.SubnetLimit {
		return []rate.SubnetLimit{{PrefixLength: bits, Limit: rate.Limit{RPS: dialRate, Burst: dialBurst}}}
	}
	rm, err := rcmgr.NewResourceManager(rcmgr.NewFixedLimiter(limits.Scale(256<<20, 4096)), rcmgr.WithMetricsDisabled(),
		rcmgr.WithLimitPerSubnet(one(32), one(128)),
		rcmgr.WithConnRateLimiters(&rate.Limiter{
			// Loopback has no limit.
			NetworkPrefixLimits: []rate.PrefixLimit{{Prefix: netip.MustParsePrefix("127.0.0.0/8")},
				{Prefix: netip.MustParsePrefix("::1/128")}},
			SubnetRateLimiter: rate.SubnetLimiter{IPv4SubnetLimits: calls(32), IPv6SubnetLimits: calls(128), GracePeriod: time.Minute},
		}))
	if err != nil {
		return nil, fmt.Errorf("open libp2p: %w", err)
	}
	return rm, nil
}

// listenPort returns the TCP port that h listens on, or 0.
func listenPort(h host.Host) int {
	for _, a := range h.Addrs() {
		if s, err := a.ValueForProtocol(6); err == nil { // TCP
			if n, err := strconv.Atoi(s); err == nil {
				return n
			}
		}
	}
	return 0
}

// virtualHost is a Config.Host of a test in virtual time whose node is to have a second host, for the tunnel.
type virtualHost interface {
	// HostTransport is the field Transport of [p2p.Config] for the second host.
	HostTransport(transport.Upgrader, network.ResourceManager) transport.Transport
}

// openTunnels opens the tunnel: the node's second libp2p host, which proxies the connections between tasks of two nodes.
func (p *Peer) openTunnels(circuits *p2p.Circuits) (_ *tunnel.Tunnel, err error) {
	data := p2p.Config{Circuits: circuits, UserAgent: "orch/" + p.state.Config.Version.Version}
	if h, ok := p.state.Config.Host.(virtualHost); ok {
		data.Transport = h.HostTransport
	} else {
		data.Network = p.state.Config.Secret.NetworkKey()
		if data.Limits, err = openLimits(); err != nil {
			return nil, err
		}
	}
	return tunnel.Open(tunnel.Config{
		Host: p.state.RPC.Host, Data: data, Accept: p.loop.Accept, MaxAccepted: mesh.MaxConnections(), Log: p.state.Log,
	})
}

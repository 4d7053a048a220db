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

	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/pathmtu"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
)

// openLinks opens the node's ways to the others, and notes the port in cfg. A node in virtual time brings its host,
// and has no relays and no filter.
func openLinks(cfg *Config) (state.Links, error) {
	if cfg.Host != nil {
		return state.Links{Host: cfg.Host}, nil
	}
	links := state.Links{Circuits: p2p.NewCircuits(), Filter: p2p.NewFilter(cfg.Advertise), Paths: pathmtu.NewDialer(cfg.Advertise)}
	links.Pulses = new(p2p.Pulses)
	h, err := openHost(*cfg, links)
	if err != nil {
		return state.Links{}, err
	}
	cfg.PeerPort = listenPort(h)
	links.Host = h
	return links, nil
}

// openHost opens the node's libp2p host. It uses only TCP, which shows within milliseconds that a
// process has died. Noise runs inside the cluster's private network, so nobody without the secret
// gets as far as a handshake. It has none of libp2p's services for the open internet: orch has its own relays.
func openHost(cfg Config, links state.Links) (host.Host, error) {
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
		return nil, fmt.Errorf("cannot open libp2p: %w", err)
	}
	h, err := p2p.Open(p2p.Config{
		Listen: listen, Port: cfg.PeerPort, Key: cfg.Dir.Key, Network: cfg.Secret.NetworkKey(),
		Limits: limits, Conns: conns, Circuits: links.Circuits, Filter: links.Filter, Dialer: links.Paths,
		Pulses: links.Pulses, OnlyGivenAddrs: true, UserAgent: "orch/" + cfg.Version.Version,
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
	limits.SystemBaseLimit.Conns = 4096
	limits.SystemBaseLimit.ConnsInbound = 2048
	limits.SystemBaseLimit.ConnsOutbound = 2048
	limits.SystemBaseLimit.FD = 4096
	limits.SystemBaseLimit.Streams = 16384
	limits.SystemBaseLimit.StreamsInbound = 8192
	limits.SystemBaseLimit.StreamsOutbound = 8192
	limits.TransientBaseLimit.Conns = 2048
	limits.TransientBaseLimit.ConnsInbound = 1024
	limits.TransientBaseLimit.ConnsOutbound = 1024
	limits.TransientBaseLimit.FD = 2048
	tunnel.AddLimits(&limits)
	rpc.AddLimits(&limits)
	one := func(bits int) []rcmgr.ConnLimitPerSubnet {
		return []rcmgr.ConnLimitPerSubnet{{PrefixLength: bits, ConnCount: connsPerAddress}}
	}
	calls := func(bits int) []rate.SubnetLimit {
		return []rate.SubnetLimit{{PrefixLength: bits, RPS: dialRate, Burst: dialBurst}}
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
		return nil, fmt.Errorf("cannot open libp2p: %w", err)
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

// tunnelHost returns the configuration of the node's second libp2p host, which carries the connections between tasks,
// images and volumes. It returns nil for a node in virtual time, unless its host is a virtualHost.
func tunnelHost(cfg Config, links state.Links) (*p2p.Config, error) {
	data := &p2p.Config{Circuits: links.Circuits, Pulses: links.Pulses, UserAgent: "orch/" + cfg.Version.Version}
	switch h := cfg.Host.(type) {
	case nil:
		limits, err := openLimits()
		if err != nil {
			return nil, err
		}
		data.Limits = limits
		data.Dialer = links.Paths
		data.Network = cfg.Secret.NetworkKey()
	case virtualHost:
		data.Transport = h.HostTransport
	default:
		return nil, nil
	}
	return data, nil
}

// Package p2ptest opens libp2p hosts in tests.
package p2ptest

import (
	"bytes"
	"context"
	"net"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
)

// Open opens a host until the test ends.
func Open(t testing.TB, cfg p2p.Config) host.Host {
	t.Helper()
	h, err := p2p.Open(cfg)
	testkit.Must(t, err)
	t.Cleanup(func() { _ = h.Close() })
	return h
}

// New opens a host on loopback until the test ends. Its dials wait a minute, since a handshake is slow on cores that tests keep busy.
func New(t testing.TB) host.Host {
	t.Helper()
	return Open(t, p2p.Config{Listen: "/ip4/127.0.0.1/tcp/0", DialTimeout: time.Minute})
}

// Connect has from dial to.
func Connect(t testing.TB, from, to host.Host) {
	t.Helper()
	testkit.Must(t, from.Connect(t.Context(), peer.AddrInfo{ID: to.ID(), Addrs: to.Addrs()}))
}

// TunnelHost is a libp2p host with its tunnel.
type TunnelHost struct {
	Host   host.Host
	Tunnel *tunnel.Tunnel
}

// NewTunnelHosts opens n hosts with tunnels in one private network until the test ends, and connects the first
// with all others.
func NewTunnelHosts(t testing.TB, n int) (all []TunnelHost) {
	t.Helper()
	secret := bytes.Repeat([]byte{7}, 32)
	for range n {
		h := Open(t, p2p.Config{Listen: "/ip4/127.0.0.1/tcp/0", Network: secret, Limits: Limits(t)})
		l, err := tunnel.Open(tunnel.Config{
			Host: h, Data: p2p.Config{Network: secret, Limits: Limits(t)}, Log: testkit.Quiet(),
			Accept: func(context.Context, peer.ID, string, string, uint16) (net.Conn, error) { return nil, tunnel.NoTask },
		})
		testkit.Must(t, err)
		t.Cleanup(func() { _ = l.Close() })
		all = append(all, TunnelHost{h, l})
		if len(all) > 1 {
			Connect(t, all[0].Host, h)
		}
	}
	return all
}

// Limits returns the libp2p resource manager of a node that has 256 MiB for connections.
func Limits(t testing.TB) network.ResourceManager {
	t.Helper()
	l := rcmgr.DefaultLimits
	tunnel.AddLimits(&l)
	rm, err := rcmgr.NewResourceManager(rcmgr.NewFixedLimiter(l.Scale(256<<20, 4096)), rcmgr.WithMetricsDisabled())
	testkit.Must(t, err)
	return rm
}

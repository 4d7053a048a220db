package docker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/listens"
	"github.com/exitae337/orchestergo/runtime/internal/snat"
)

// networkGateway is a gateway that lets tasks see the addresses of their clients.
type networkGateway struct {
	runtime.Gateway
	listens    *listens.Tracker // hears of refused connections
	snat       *snat.Dialer     // nil if this machine cannot do that
	warnNoSNAT func(error)      // says that tasks see the gateway in place of their clients
}

// newNetworkGateway returns g with the addresses of clients, if this machine can do that.
func (d *Driver) newNetworkGateway(ctx context.Context, g runtime.Gateway, subnet netip.Prefix) runtime.Gateway {
	var once sync.Once
	n := &networkGateway{Gateway: g, listens: d.listens, snat: snat.New(subnet, subnet.Addr().Next()), warnNoSNAT: func(why error) {
		once.Do(func() {
			d.cfg.Log.WithError(why).Warn("servers in containers of this node do not see the addresses of their clients, but that of the gateway")
		})
	}}
	if err := n.probeSNAT(ctx); err != nil {
		n.warnNoSNAT(err)
		n.snat = nil
	}
	return n
}

// Dial connects to a TCP port of a task.
func (n *networkGateway) Dial(ctx context.Context, client, to netip.AddrPort) (net.Conn, error) {
	c, err := n.dial(ctx, client, to)
	if errors.Is(err, syscall.ECONNREFUSED) {
		n.listens.NoteRefused(to.Addr())
	}
	return c, err
}

// DialPacket returns a socket for datagrams to a task. It fails with ECONNREFUSED if the task does not listen on the port,
// so that they can wait until it does.
func (n *networkGateway) DialPacket(to netip.AddrPort) (net.Conn, error) {
	if !n.listens.ListensUDP(to) {
		return nil, &net.OpError{Op: "dial", Net: "udp", Addr: net.UDPAddrFromAddrPort(to), Err: syscall.ECONNREFUSED}
	}
	return n.Gateway.DialPacket(to)
}

func (n *networkGateway) dial(ctx context.Context, client, to netip.AddrPort) (net.Conn, error) {
	if n.snat == nil || !n.snat.CanTranslate(client.Addr()) {
		return n.Gateway.Dial(ctx, client, to)
	}
	c, err := n.snat.Dial(ctx, client, to)
	if errors.Is(err, snat.ErrUnchanged) { // somebody has removed the rules of the engine, and may bring them back
		n.warnNoSNAT(err)
		return n.Gateway.Dial(ctx, client, to)
	}
	return c, err // after other errors too, a client must not look like a neighbour
}

const (
	snatProbeTime = 10 * time.Second
	snatProbePort = 1 // no service has the first address of the gateway, so any port will do
)

// snatProbeClient is an address that nobody has.
var snatProbeClient = netip.MustParseAddrPort("192.0.2.1:1")

// probeSNAT connects to the gateway as a client would to a task.
func (n *networkGateway) probeSNAT(ctx context.Context) error {
	at := netip.AddrPortFrom(n.Addresses().Masked().Addr(), snatProbePort)
	l, err := n.Listen(at)
	if err != nil {
		return err
	}
	defer l.Close()
	ctx, cancel := context.WithTimeout(ctx, snatProbeTime)
	defer cancel()
	c, err := n.snat.Dial(ctx, snatProbeClient, at)
	if errors.Is(err, syscall.EPERM) {
		return fmt.Errorf("the agent has to run as root, or with the capability CAP_NET_ADMIN: %w", err)
	}
	if err != nil {
		return err
	}
	return c.Close()
}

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

// networkGateway is a runtime.Gateway that connects to tasks with SNAT where it can, so that they see the addresses of their clients.
type networkGateway struct {
	runtime.Gateway
	driver     *Driver
	bridge     netip.Addr       // the host's address in the network
	listens    *listens.Tracker // knows the tasks' ports, and is told of refused connections
	snat       *snat.Dialer     // nil if SNAT does not work on this machine
	warnNoSNAT func(error)      // logs once that tasks see the gateway's address in place of their clients'
}

// newNetworkGateway wraps g so that it connects to the tasks in subnet with SNAT. If a probe shows that SNAT does not work on this
// machine, it logs a warning, and the tasks see the gateway's address.
func (d *Driver) newNetworkGateway(ctx context.Context, g runtime.Gateway, subnet netip.Prefix) runtime.Gateway {
	var once sync.Once
	n := &networkGateway{Gateway: g, listens: d.listens, snat: snat.New(subnet, subnet.Addr().Next()), warnNoSNAT: func(why error) {
		once.Do(func() {
			d.cfg.Log.WithError(why).Warn("containers on this node will see the gateway's address instead of client addresses")
		})
	}}
	n.driver = d
	n.bridge = subnet.Addr().Next()
	if err := n.probeSNAT(ctx); err != nil {
		n.warnNoSNAT(err)
		n.snat = nil
	}
	return n
}

// BridgeAddress implements [runtime.BridgeGateway].
func (n *networkGateway) BridgeAddress() netip.Addr { return n.bridge }

// Dial connects to a TCP port of a task, with client as the source address if that is possible. If the task refuses a known port, its
// ports are polled again at once.
func (n *networkGateway) Dial(ctx context.Context, client, to netip.AddrPort) (net.Conn, error) {
	c, err := n.dial(ctx, client, to)
	if errors.Is(err, syscall.ECONNREFUSED) {
		n.listens.NoteRefused(to)
	}
	return c, err
}

// DialPacket returns a socket for datagrams to a task. It fails with ECONNREFUSED if the task does not listen on the port, so that the
// caller can keep the datagrams until it does.
func (n *networkGateway) DialPacket(to netip.AddrPort) (net.Conn, error) {
	if !n.listens.ListensUDP(to) {
		return nil, &net.OpError{Op: "dial", Net: "udp", Addr: net.UDPAddrFromAddrPort(to), Err: syscall.ECONNREFUSED}
	}
	return n.Gateway.DialPacket(to)
}

// PreservesAddress implements [runtime.TranslatingGateway].
func (n *networkGateway) PreservesAddress(client netip.Addr) bool {
	return n.snat != nil && n.snat.CanTranslate(client)
}

func (n *networkGateway) dial(ctx context.Context, client, to netip.AddrPort) (net.Conn, error) {
	if !n.PreservesAddress(client.Addr()) {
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

// snatProbeClient is the client address that probeSNAT claims. It is reserved for documentation, so no machine has it.
var snatProbeClient = netip.MustParseAddrPort("192.0.2.1:1")

// probeSNAT checks that SNAT works, by connecting to a port of the gateway as it would for a client of a task.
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
		return fmt.Errorf("the agent must run as root or with CAP_NET_ADMIN: %w", err)
	}
	if err != nil {
		return err
	}
	return c.Close()
}

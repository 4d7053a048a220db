package mesh

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// noLonger is how long tasks wait for a gateway that the engine cannot run. Then they start without one.
const noLonger = 15 * time.Second

// gateway is the one that runs now.
type gateway struct {
	runtime.Gateway
	ctx  context.Context // ends with the gateway
	stop context.CancelFunc
}

// runs reports whether there is a gateway that has not ended.
func (g *gateway) runs() bool {
	if g == nil {
		return false
	}
	select {
	case <-g.Done():
		return false
	default:
		return true
	}
}

// keepGateway opens the gateway, and opens it again whenever it has ended, until ctx ends.
func (n *Names) keepGateway(ctx context.Context) {
	said, pause := "", reopenEvery
	var refused time.Time // since when the engine cannot run the gateway
	for ctx.Err() == nil {
		g, err := n.openGateway(ctx)
		if !errors.Is(err, runtime.ErrNoGateway) {
			refused = time.Time{}
		} else if refused.IsZero() {
			refused = time.Now()
		}
		if err != nil {
			n.mu.Lock()
			n.reason = err
			if !refused.IsZero() && time.Since(refused) > noLonger { // tasks do not wait for it any longer
				n.reason = fmt.Errorf("%w: %w", runtime.ErrNoNetwork, err)
			}
			n.mu.Unlock()
			if errors.Is(err, runtime.ErrNoNetwork) {
				n.cfg.Log.WithError(err).Warn("tasks of this node cannot reach services by name")
				return
			}
			if err.Error() != said && ctx.Err() == nil {
				n.cfg.Log.WithError(err).Warn("the gateway of this node's tasks cannot be opened, so they reach no services: trying again")
				said = err.Error()
			}
			wait(ctx, pause)
			pause = min(2*pause, reopenMost)
			continue
		}
		said, pause = "", reopenEvery
		select {
		case <-ctx.Done():
		case <-g.Done():
			n.cfg.Log.Warn("the gateway of this node's tasks has ended: opening it again")
		}
		n.leaveGateway(g)
		wait(ctx, reopenEvery)
	}
}

// openGateway opens the gateway, and in it everything that the services need.
func (n *Names) openGateway(ctx context.Context) (*gateway, error) {
	opened, err := n.cfg.OpenGateway(ctx)
	if err != nil {
		return nil, err
	}
	g := &gateway{Gateway: opened}
	g.ctx, g.stop = context.WithCancel(n.ctx)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.gateway.Store(g)
	n.apply()
	return g, nil
}

// leaveGateway closes the sockets of g and ends the connections that came through it. If g still runs,
// it keeps its own copies of the sockets for the next agent, since it is left before they are closed.
func (n *Names) leaveGateway(g *gateway) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := g.Close(); err != nil {
		n.cfg.Log.WithError(err).Debug("closing the gateway failed")
	}
	g.stop()
	n.closeThose(func(p place) bool { return !p.onNode() })
	n.gateway.Store(nil)
	n.reason = errors.New("the gateway of this node's tasks has ended")
}

// openedGateway returns the gateway, or why there is none.
func (n *Names) openedGateway() (*gateway, error) {
	if g := n.gateway.Load(); g != nil {
		return g, nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return nil, n.reason
}

// DialPacket returns a socket for datagrams to and from a UDP port of a container of this node.
func (n *Names) DialPacket(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	g, err := n.openedGateway()
	if err != nil {
		return nil, err
	}
	select { // connections ask the gateway too, and do not wait behind thousands of senders
	case n.sockets <- struct{}{}:
		defer func() { <-n.sockets }()
		return g.DialPacket(to)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Dial connects to a TCP port of a container of this node, at its address in the network of the tasks. The
// container sees the address of client, if client is valid and that is possible.
func (n *Names) Dial(ctx context.Context, client, to netip.AddrPort) (net.Conn, error) {
	g, err := n.openedGateway()
	if err != nil {
		return nil, err
	}
	c, err := g.Gateway.Dial(ctx, client, to)
	if err != nil {
		return nil, err
	}
	if tcp, ok := c.(interface {
		SetKeepAliveConfig(net.KeepAliveConfig) error
	}); ok { // otherwise a connection would stay for ever when the gateway or the container is killed
		err = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 5 * time.Second, Count: 3})
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("connection to %s: %w", to, err), c.Close())
	}
	return c, nil
}

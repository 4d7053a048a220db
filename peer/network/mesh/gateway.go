package mesh

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// gatewayTimeout is how long tasks wait for a gateway that the engine cannot run. Then they start without one.
const gatewayTimeout = 15 * time.Second

// gateway is the running gateway: the container in the tasks' network in which the mesh opens its sockets.
type gateway struct {
	runtime.Gateway
	ctx  context.Context // ends with the gateway
	stop context.CancelFunc

	// Mesh.mu guards these.
	kept        map[endpoint]bool  // the ingress ports of which it has a duplicate
	swept       bool               // it has closed those of earlier agents that are not needed
	stopHolding context.CancelFunc // nil until holdUnlisted has run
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

// superviseGateway opens the gateway, and opens it again whenever it has ended, until ctx ends or the mesh has retired.
func (m *Mesh) superviseGateway(ctx context.Context) {
	said, failures := "", 0
	var refused time.Time // since when the engine cannot run the gateway
	for ctx.Err() == nil && !m.isRetired() {
		g, err := m.openGateway(ctx)
		if !errors.Is(err, runtime.ErrNoGateway) {
			refused = time.Time{}
		} else if refused.IsZero() {
			refused = time.Now()
		}
		if err != nil {
			whyNone := err
			if !refused.IsZero() && time.Since(refused) > gatewayTimeout { // tasks do not wait for it any longer
				whyNone = fmt.Errorf("%w: %w", runtime.ErrNoNetwork, err)
			}
			if errors.Is(whyNone, runtime.ErrNoNetwork) {
				m.reportNetwork(whyNone)
			}

			m.mu.Lock()
			m.gatewayErr = whyNone
			m.mu.Unlock()
			if errors.Is(err, runtime.ErrNoNetwork) {
				m.cfg.Log.WithError(err).Warn("tasks of this node cannot reach services by name")
				return
			}
			if err.Error() != said && ctx.Err() == nil {
				m.cfg.Log.WithError(err).Warn("failed to start this node's task gateway, so tasks cannot reach services; trying again")
				said = err.Error()
			}
			timing.Sleep(ctx, timing.Backoff{Min: minBackoff, Max: maxBackoff}.At(failures))
			failures++
			continue
		}
		m.reportNetwork(nil)
		said, failures = "", 0
		select {
		case <-ctx.Done():
		case <-g.Done():
			m.cfg.Log.Warn("this node's task gateway exited; restarting it")
		}
		m.detachGateway(g)
		timing.Sleep(ctx, minBackoff)
	}
}

func (m *Mesh) reportNetwork(missing error) {
	if m.cfg.ReportNetwork != nil {
		m.cfg.ReportNetwork(missing)
	}
}

// openGateway opens the gateway, and in it everything that the services need.
func (m *Mesh) openGateway(ctx context.Context) (*gateway, error) {
	opened, err := m.cfg.OpenGateway(ctx)
	if err != nil {
		return nil, err
	}
	g := &gateway{Gateway: opened, kept: map[endpoint]bool{}}
	g.ctx, g.stop = context.WithCancel(m.ctx)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.gateway.Store(g)
	m.apply()
	return g, nil
}

// detachGateway closes this agent's sockets in g and ends the connections that came through it. If g still runs,
// it keeps its own duplicates of the sockets for the next agent, since it is detached before they are closed.
func (m *Mesh) detachGateway(g *gateway) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := g.Close(); err != nil {
		m.cfg.Log.WithError(err).Debug("failed to close the gateway")
	}
	g.stop()
	m.closeEndpoints(func(p endpoint) bool { return !p.onNode() })
	m.gateway.Store(nil)
	m.gatewayErr = errors.New("this node's task gateway exited")
}

// Gateway returns the running gateway, or nil. The caller must not close it.
func (m *Mesh) Gateway() runtime.Gateway {
	if g := m.gateway.Load(); g.runs() {
		return g.Gateway
	}
	return nil
}

// openedGateway returns the gateway, or why there is none.
func (m *Mesh) openedGateway() (*gateway, error) {
	if g := m.gateway.Load(); g != nil {
		return g, nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return nil, m.gatewayErr
}

// DialPacket returns a socket for datagrams to and from a UDP port of a container of this node.
func (m *Mesh) DialPacket(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	g, err := m.openedGateway()
	if err != nil {
		return nil, err
	}
	select { // limited, so that TCP connections, which use the gateway too, do not queue behind thousands of senders
	case m.sockets <- struct{}{}:
		defer func() { <-m.sockets }()
		return g.DialPacket(to)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Dial connects to a TCP port of a container of this node, at its address in the network of the tasks. The
// container sees the address of client, if client is valid and that is possible.
func (m *Mesh) Dial(ctx context.Context, client, to netip.AddrPort) (net.Conn, error) {
	g, err := m.openedGateway()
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
		return nil, errors.Join(fmt.Errorf("cannot set up the connection to %s: %w", to, err), c.Close())
	}
	return c, nil
}

package mesh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// listen opens and closes listeners so that they match the endpoints of p. Those that stay are left alone, with
// the connections that wait there. What cannot be opened is tried again at the next call. The caller holds mu.
func (m *Mesh) listen(p *plan) {
	m.useHanded(p)
	m.closeEndpoints(func(at endpoint) bool { _, wanted := p.endpoints[at]; return !wanted })
	if g := m.gateway.Load(); g != nil && g.swept { // first, since a port may be opened again on another address
		m.syncKept()
	}
	for _, c := range m.opened {
		if s, ok := c.(*udpProxy); ok {
			s.dropUnready(p)
		}
	}
	for at := range m.listenErrors {
		if _, wanted := p.endpoints[at]; !wanted {
			delete(m.listenErrors, at)
		}
	}
	for at := range p.endpoints {
		if m.opened[at] != nil {
			continue
		}
		lacksGateway := !at.onNode() && !m.gateway.Load().runs()
		forNextAgent := at.kind == ingressPort && m.phase == stopping
		if lacksGateway || forNextAgent {
			continue
		}
		c, err := m.open(at)
		if err == nil {
			m.opened[at] = c
			delete(m.listenErrors, at)
		} else if fault := explain(at, err); m.listenErrors[at] != fault && !m.mayInherit(err) {
			m.listenErrors[at] = fault
			m.cfg.Log.WithField("service", p.nameOf(p.endpoints[at])).Warn(fault + "; trying again every few seconds")
		}
	}
	m.holdUnlisted()
	m.syncKept()
	m.publishListenErrors(p)
}

// open starts to listen and serve at an endpoint. The caller holds mu.
func (m *Mesh) open(p endpoint) (io.Closer, error) {
	g := m.gateway.Load()
	switch p.kind {
	case dnsPort:
		return m.serveDNS(g, p)
	case serviceUDP:
		return m.serveDatagrams(g, p)
	case serviceTCP:
		l, err := g.Listen(p.at)
		if err == nil {
			m.serve(g.ctx, p, l)
		}
		return l, err
	}
	listen := m.openIngress
	if p.kind == localPort {
		listen = func(p endpoint) (net.Listener, error) { return m.listenOnNode(p.at) }
	}
	l, err := listen(p)
	if err == nil {
		m.serve(m.ctx, p, l)
	}
	return l, err
}

// serve proxies all connections that l accepts until l is closed. It ends them when ctx ends.
func (m *Mesh) serve(ctx context.Context, p endpoint, l net.Listener) {
	m.serving.Go(func() {
		for {
			c, err := l.Accept()
			switch {
			case err == nil:
				m.serving.Go(func() { m.proxy(ctx, c, p) })
			case errors.Is(err, net.ErrClosed) || !timing.Sleep(ctx, 50*time.Millisecond): // too many open files, say
				return
			}
		}
	})
}

// closeEndpoints closes the listeners of the endpoints for which the function returns true. The caller holds mu.
func (m *Mesh) closeEndpoints(which func(endpoint) bool) {
	for p, c := range m.opened {
		if which(p) {
			if err := c.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
				m.cfg.Log.WithError(err).WithField("address", p.at).Debug("failed to close a listener")
			}
			delete(m.opened, p)
		}
	}
}

// explain returns the message for users about an endpoint that cannot be opened.
func explain(p endpoint, err error) string {
	what := fmt.Sprintf("port %d of this node", p.at.Port())
	if !p.onNode() {
		what = fmt.Sprintf("%s in the network of this node's tasks", p.at)
	}
	return what + " cannot be opened: " + whyClosed(err)
}

// whyClosed puts the error of opening a port into words.
func whyClosed(err error) string {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return "already in use by another program or container, or by another orch node on the same host"
	case errors.Is(err, syscall.EACCES):
		return "ports below 1024 require the agent to run as root or with CAP_NET_BIND_SERVICE"
	}
	return err.Error()
}

package mesh

import (
	"errors"
	"net"
	"syscall"
	"time"
)

// The gateway has a duplicate of each ingress port's socket. While the agent restarts, clients wait in it instead of being refused, and the
// next agent inherits it.

// inheritTime is how long a new agent takes a port that is in use for one that the gateway has, while that is not open yet.
const inheritTime = 15 * time.Second

// learnTime is how long a new agent has the clients in an inherited socket wait for a ready task. At first it has seen no other node.
const learnTime = 5 * time.Second

// isLearning reports whether a socket was inherited within learnTime.
func (m *Mesh) isLearning() bool {
	at := m.inheritedAt.Load()
	return at != nil && time.Since(*at) < learnTime
}

// keptName returns the name under which the gateway has the socket of p.
func keptName(p endpoint) string { return hostPort(p.at) }

// openIngress opens an ingress port, or inherits it. The caller holds mu.
func (m *Mesh) openIngress(p endpoint) (net.Listener, error) {
	l, err := m.listenOnNode(p.at)
	if g := m.gateway.Load(); errors.Is(err, syscall.EADDRINUSE) && g.runs() {
		if inherited, failed := g.Inherit(keptName(p)); failed == nil {
			g.kept[p] = true
			m.inheritedAt.Store(new(time.Now()))
			return inherited, nil
		}
	}
	return l, err
}

// mayInherit reports whether err may only mean that the gateway has the port, and is not open yet. The caller holds mu.
func (m *Mesh) mayInherit(err error) bool {
	return errors.Is(err, syscall.EADDRINUSE) && m.cfg.OpenGateway != nil && m.gateway.Load() == nil && time.Since(m.openedAt) < inheritTime
}

// syncKept has the gateway keep just the ingress ports that are open. Without that they still work, so errors are only logged. The caller
// holds mu.
func (m *Mesh) syncKept() {
	g := m.gateway.Load()
	if !g.runs() || m.phase != accepting {
		return
	}
	var err error
	for p := range g.kept {
		if m.opened[p] == nil {
			delete(g.kept, p)
			err = errors.Join(err, g.Release(keptName(p)))
		}
	}
	for p, c := range m.opened {
		if l, ok := c.(*net.TCPListener); ok && p.kind == ingressPort && !g.kept[p] {
			g.kept[p], err = true, errors.Join(err, g.Keep(keptName(p), l))
		}
	}
	if !g.swept {
		g.swept, err = true, errors.Join(err, g.Release(""))
	}
	if err != nil {
		m.cfg.Log.WithError(err).Warn("ingress ports may refuse connections while this agent restarts")
	}
}

// StopAccepting closes the ingress ports for this agent, whose clients then wait for the next one. Connections go on until Run ends.
func (m *Mesh) StopAccepting() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.phase = stopping
	m.closeEndpoints(func(p endpoint) bool { return p.kind == ingressPort })
}

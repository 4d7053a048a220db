package mesh

import (
	"errors"
	"io"
	"net"
	"time"

	"github.com/exitae337/orchestergo/peer/reload"
	"github.com/exitae337/orchestergo/runtime"
)

// A phase says how far a mesh is from its end.
type phase int

const (
	accepting phase = iota
	stopping        // clients of ingress ports wait for the next agent
	retired         // the next agent has all ports, and the address book
)

// Retire leaves all ports to the successor of this agent, which calls [Mesh.TakeOver] with the result. Those in the network of the tasks
// stay open in the gateway. Connections go on until Run ends.
func (m *Mesh) Retire() reload.Listeners {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.save()
	m.phase = retired
	listeners := reload.Listeners{}
	for p, c := range m.opened {
		switch c := c.(type) {
		case *net.TCPListener:
			if second, err := duplicate(c); err == nil { // else the successor opens the port anew
				listeners[keptName(p)] = second
			}
			detach(c)
		case *dnsServer:
			c.stopReading()
			detach(c.listener)
			detachAfterReplies(c.packets)
		case *udpProxy:
			detachAfterReplies(c.socket)
		default:
			detach(c)
		}
	}
	clear(m.opened)

	// The successor takes over the unlisted ports with its first plan.
	if g := m.gateway.Load(); g != nil && g.stopHolding != nil {
		time.AfterFunc(learnTime, g.stopHolding)
	}
	return listeners
}

// duplicate returns a second listener on the socket of l.
func duplicate(l *net.TCPListener) (*net.TCPListener, error) {
	f, err := l.File()
	if err != nil {
		return nil, err
	}
	defer f.Close()
	second, err := net.FileListener(f)
	if err != nil {
		return nil, err
	}
	return second.(*net.TCPListener), nil
}

// detach closes a socket for this process only. That fails only if it is closed.
func detach(socket io.Closer) {
	if d, ok := socket.(runtime.Detacher); ok {
		_ = d.Detach()
	} else {
		_ = socket.Close()
	}
}

// detachAfterReplies ends the reading from a socket, and detaches it when nobody waits for a reply from this process any more.
func detachAfterReplies(socket net.PacketConn) {
	_ = socket.SetReadDeadline(time.Unix(1, 0)) // it fails only if the socket is closed
	time.AfterFunc(forwardTimeout, func() { detach(socket) })
}

// TakeOver gives m what [Mesh.Retire] has returned to its predecessor, and reads the addresses that this has handed out since Open. It
// has to be called before Set, which closes the listeners that are not needed.
func (m *Mesh) TakeOver(listeners reload.Listeners) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.handed = listeners
	m.load()
}

// useHanded serves those endpoints of p whose listeners the predecessor has handed over, and closes its others. The caller holds mu.
func (m *Mesh) useHanded(p *plan) {
	if m.handed == nil {
		return
	}
	for at := range p.endpoints {
		if l := m.handed[keptName(at)]; l != nil && at.onNode() {
			delete(m.handed, keptName(at))
			m.opened[at] = l
			m.serve(m.ctx, at, l)
		}
	}
	m.handed.Close()
	m.handed = nil
}

// CanDial reports whether the gateway is open, or this node has none.
func (m *Mesh) CanDial() bool {
	_, err := m.openedGateway()
	return err == nil || errors.Is(err, runtime.ErrNoNetwork)
}

// Connections returns how many connections of clients are open, apart from those at domains.
func (m *Mesh) Connections() int { return m.connections.Len() }

func (m *Mesh) isRetired() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.phase == retired
}

package mesh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"
)

// listen opens and closes places so that they are those of p. It leaves the others alone, with the
// connections that wait there. What cannot be opened is tried again at the next call. The caller holds
// mu.
func (n *Names) listen(p *plan) {
	n.closeThose(func(at place) bool { _, wanted := p.places[at]; return !wanted })
	for _, c := range n.opened {
		if s, ok := c.(*senders); ok {
			s.follow(p)
		}
	}
	for at := range n.faults {
		if _, wanted := p.places[at]; !wanted {
			delete(n.faults, at)
		}
	}
	for at := range p.places {
		if n.opened[at] != nil || !at.onNode() && !n.gateway.Load().runs() {
			continue
		}
		c, err := n.open(at)
		if err == nil {
			n.opened[at] = c
			delete(n.faults, at)
		} else if fault := explain(at, err); n.faults[at] != fault {
			n.faults[at] = fault
			n.cfg.Log.WithField("service", p.nameOf(p.places[at])).Warn(fault + "; trying again every few seconds")
		}
	}
	n.noteClosed(p)
}

// open opens a place. The caller holds mu.
func (n *Names) open(p place) (io.Closer, error) {
	g := n.gateway.Load()
	switch p.kind {
	case dnsThere:
		return n.serveDNS(g, p)
	case datagrams:
		return n.serveDatagrams(g, p)
	case toTasks:
		l, err := g.Listen(p.at)
		if err == nil {
			n.serve(g.ctx, p, l)
		}
		return l, err
	}
	l, err := listenOnNode(p.at)
	if err == nil {
		n.serve(n.ctx, p, l)
	}
	return l, err
}

// serve carries all connections that come to l until l is closed. It ends them when ctx ends.
func (n *Names) serve(ctx context.Context, p place, l net.Listener) {
	n.carried.Go(func() {
		for {
			c, err := l.Accept()
			switch {
			case err == nil:
				n.carried.Go(func() { n.carry(ctx, c, p) })
			case errors.Is(err, net.ErrClosed) || !wait(ctx, 50*time.Millisecond): // too many open files, say
				return
			}
		}
	})
}

// closeThose closes the places that which selects. The caller holds mu.
func (n *Names) closeThose(which func(place) bool) {
	for p, c := range n.opened {
		if which(p) {
			if err := c.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
				n.cfg.Log.WithError(err).WithField("address", p.at).Debug("closing a listener failed")
			}
			delete(n.opened, p)
		}
	}
}

// explain says why a place cannot be opened, and what to do.
func explain(p place, err error) string {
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
		return "another program uses it"
	case errors.Is(err, syscall.EACCES):
		return "the agent may not open ports below 1024 unless it runs as root or has the capability CAP_NET_BIND_SERVICE"
	}
	return err.Error()
}

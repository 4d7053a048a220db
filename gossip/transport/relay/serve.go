package relay

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"sync"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

// copyChunk is after how many bytes a circuit adds to the count.
const copyChunk = 64 << 10

// pending is a circuit whose sockets have not both arrived.
type pending struct {
	sockets chan *net.TCPConn
	done    <-chan struct{} // closed when nobody reads sockets any more
}

// serveRequest relays a circuit from the node that asks to the one that it names.
func (r *Relay) serveRequest(ctx context.Context, s *p2p.Stream) error {
	var q request
	if err := s.Receive(&q); err != nil {
		return err
	}
	from := s.Conn().RemotePeer()
	switch {
	case p2p.RelayOf(s.Conn()) != "" || from == q.To || !p2p.HasDirect(r.cfg.Host, q.To):
		return respond(s, ticket{}, errors.New("the relay is not directly connected to both nodes"))
	case !r.circuits.Acquire(from):
		return respond(s, ticket{}, errors.New("the relay has too many connections"))
	case q.Dry:
		r.circuits.Release(from)
		return respond(s, ticket{}, nil)
	}
	var t ticket
	_, _ = rand.Read(t[:]) // never fails
	valid, expire := context.WithTimeout(r.ctx, ticketTime)
	p := &pending{sockets: make(chan *net.TCPConn), done: valid.Done()}
	r.mu.Lock()
	r.waiting[t] = p
	r.mu.Unlock()
	r.copying.Go(func() {
		defer r.circuits.Release(from)
		a, b := p.await()
		expire()
		r.mu.Lock()
		delete(r.waiting, t)
		r.mu.Unlock()
		if b != nil {
			r.join(a, b, q.Bulk)
		}
	})
	_, err := r.ask(ctx, q.To, callbackProtocol, grant{Ticket: t})
	if err != nil {
		expire()
	}
	return respond(s, t, err)
}

// await returns the two sockets, or nil and nil if they do not both arrive in time.
func (p *pending) await() (a, b *net.TCPConn) {
	select {
	case a = <-p.sockets:
	case <-p.done:
		return nil, nil
	}
	select {
	case b = <-p.sockets:
		return a, b
	case <-p.done:
		_ = a.Close() // nothing was written to it
		return nil, nil
	}
}

// Admit reads the ticket from a connection to the gossip port that has begun with [Label]. It returns a function that takes over the
// connection, or an error if no circuit waits for it. The caller limits the time for reading.
func (r *Relay) Admit(c net.Conn) (take func(), err error) {
	var t ticket
	if _, err := io.ReadFull(c, t[:]); err != nil {
		return nil, err
	}
	r.mu.Lock()
	p := r.waiting[t]
	r.mu.Unlock()
	socket, isTCP := c.(*net.TCPConn)
	if p == nil || !isTCP {
		return nil, errors.New("unknown relay ticket")
	}
	return func() {
		select {
		case p.sockets <- socket:
		case <-p.done:
			_ = socket.Close() // nothing was written to it
		}
	}, nil
}

// join copies between two sockets until one of them ends, or the Relay does, and closes both.
func (r *Relay) join(a, b *net.TCPConn, bulk bool) {
	r.open.Add(1)
	defer r.open.Add(-1)
	until := r.current
	if bulk {
		until = r.ctx
		p2p.SetBulkPriority(a)
		p2p.SetBulkPriority(b)
	}
	ctx, end := context.WithCancel(until)
	defer end()
	var directions sync.WaitGroup
	for _, d := range [][2]*net.TCPConn{{a, b}, {b, a}} {
		directions.Go(func() {
			defer end()
			for {
				n, err := io.CopyN(d[0], d[1], copyChunk)
				r.bytes.Add(uint64(n))
				if err != nil {
					return
				}
			}
		})
	}
	<-ctx.Done()
	_, _ = a.Close(), b.Close() // the two nodes notice the end either way
	directions.Wait()
}

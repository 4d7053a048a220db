package tunnel

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/exitae337/orchestergo/gossip/transport/fairlimit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

// serveConnection connects another node to a task of this one, and copies until the connection ends.
func (t *Tunnel) serveConnection(ctx context.Context, s *p2p.Stream) error {
	return t.serve(ctx, s, "tcp", t.accepted, func(ctx context.Context, task net.Conn) error {
		to, ok := task.(Conn)
		if !ok {
			return errors.Join(fmt.Errorf("cannot tunnel a connection of type %T", task), task.Close())
		}
		if err := answer(s, connected); err != nil {
			reset(to)
			return err
		}
		_, _, err := join(ctx, to, s.Stream)
		return err // without one, the server would close the stream, which may overtake its reset
	})
}

// serveSession proxies the datagrams of another node to a task of this one, and its replies back.
func (t *Tunnel) serveSession(ctx context.Context, s *p2p.Stream) error {
	return t.serve(ctx, s, "udp", t.sessions, func(ctx context.Context, task net.Conn) error {
		to, err := NewSession(task)
		if err != nil {
			return err
		}
		if err := answer(s, connected); err != nil {
			return errors.Join(err, to.Close())
		}
		joinSessions(ctx, to, streamSession{s.Stream})
		return nil
	})
}

// serve reads from s which task and port another node wants, connects to it within limit, and calls proxy, which
// has to close the connection.
func (t *Tunnel) serve(
	ctx context.Context, s *p2p.Stream, network string, limit *fairlimit.Limit, proxy func(context.Context, net.Conn) error,
) error {
	from, ok := t.admit(s.Conn())
	if !ok {
		return errors.New("connections to tasks require a data connection from a known node")
	}
	askCtx, cancel := context.WithTimeout(ctx, acceptTimeout)
	defer cancel()
	stop := context.AfterFunc(askCtx, func() { interrupt(s) })
	task, port, err := readRequest(s.Stream)
	if !stop() || err != nil {
		return fmt.Errorf("cannot read the target task: %w", errors.Join(err, context.Cause(askCtx)))
	}
	ctx, end := limit.Begin(ctx, from.String()+" "+task) // a service that many use leaves room for the others
	defer end()
	if ctx.Err() != nil {
		return answer(s, Busy)
	}
	conn, err := t.cfg.Accept(askCtx, from, network, task, port)
	if err != nil {
		t.cfg.Log.WithError(err).WithField("peer", from).Debug("failed to connect a node to a task")
		return answer(s, refusalOf(err))
	}
	return proxy(ctx, conn)
}

func answer(s network.Stream, r Refusal) error {
	_, err := s.Write([]byte{byte(r)})
	return err
}

package tunnel

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/exitae337/orchestergo/gossip/fairlimit"
	"github.com/exitae337/orchestergo/gossip/p2p"
)

// serveConnection connects another node to a task of this one, and copies until the connection ends.
func (l *Links) serveConnection(ctx context.Context, s *p2p.Stream) error {
	return l.serve(ctx, s, "tcp", l.accepted, func(ctx context.Context, task net.Conn) error {
		to, ok := task.(Conn)
		if !ok {
			return errors.Join(fmt.Errorf("a connection of type %T cannot be carried", task), task.Close())
		}
		if err := answer(s, connected); err != nil {
			reset(to)
			return err
		}
		_, _, err := join(ctx, to, s.Stream)
		return err // without one, the server would close the stream, which may overtake its reset
	})
}

// serveFlow carries datagrams of another node to a task of this one, and back.
func (l *Links) serveFlow(ctx context.Context, s *p2p.Stream) error {
	return l.serve(ctx, s, "udp", l.flows, func(ctx context.Context, task net.Conn) error {
		to, err := NewFlow(task)
		if err != nil {
			return err
		}
		if err := answer(s, connected); err != nil {
			return errors.Join(err, to.Close())
		}
		joinFlows(ctx, to, framedFlow{s.Stream})
		return nil
	})
}

// serve reads which task another node means, connects to it, and calls carry, which has to close the connection.
func (l *Links) serve(ctx context.Context, s *p2p.Stream, network string, limit *fairlimit.Limit, carry func(context.Context, net.Conn) error) error {
	from, ok := l.nodeAt(s.Conn())
	if !ok {
		return errors.New("connections to tasks are only carried on data connections that belong to a node")
	}
	askCtx, cancel := context.WithTimeout(ctx, acceptTimeout)
	defer cancel()
	stop := context.AfterFunc(askCtx, func() { interrupt(s) })
	task, port, err := readRequest(s.Stream)
	if !stop() || err != nil {
		return fmt.Errorf("read which task is meant: %w", errors.Join(err, context.Cause(askCtx)))
	}
	ctx, end := limit.Begin(ctx, from.String()+" "+task) // a service that many use leaves room for the others
	defer end()
	if ctx.Err() != nil {
		return answer(s, Busy)
	}
	conn, err := l.cfg.Accept(askCtx, from, network, task, port)
	if err != nil {
		l.cfg.Log.WithError(err).WithField("peer", from).Debug("a node was not connected to a task")
		return answer(s, refusalOf(err))
	}
	return carry(ctx, conn)
}

func answer(s network.Stream, r Refusal) error {
	_, err := s.Write([]byte{byte(r)})
	return err
}

package mesh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/fairlimit"
)

const (
	answerTime = 2 * time.Second  // for one task
	patience   = 10 * time.Second // for all tasks together
)

// ErrClosed is wrapped by an error of Config.Dial if the task does not listen on the port.
var ErrClosed = errors.New("connection refused")

// Conn is a connection to a task. A *net.TCPConn is one.
type Conn interface {
	io.ReadWriteCloser
	CloseWrite() error // ends the writing, and leaves the reading open
}

// carry takes a connection that came to p to a task, and returns when it has ended. When ctx ends, so
// does the connection.
func (n *Names) carry(ctx context.Context, client net.Conn, p place) {
	plan := n.plan.Load()
	t, open := plan.places[p]
	if !open { // it is being closed
		reset(client)
		return
	}
	name := plan.nameOf(t)
	user := n.userOf(clientOf(client), p, t)
	ctx, end := n.carrying.Begin(ctx, user)
	defer end()
	err := n.join(ctx, client, user, t, name)
	if errors.Is(context.Cause(ctx), fairlimit.ErrMost) {
		err = fmt.Errorf("this node carries %d connections, which is its limit, and %s has most of them", n.carrying.Most(), user)
	}
	if err != nil {
		n.refuse(name, t, err) // first, so that whoever sees the reset finds it counted
		reset(client)
	}
}

// join connects a client to a task and copies between them. It returns when the connection has ended, or why there
// was none. Then the client is still open.
func (n *Names) join(ctx context.Context, client net.Conn, user string, t target, name string) error {
	stop := context.AfterFunc(ctx, func() { reset(client) })
	task, err := n.connect(ctx, client, user, t)
	from, ok := client.(Conn)
	if err == nil && !ok {
		err = errors.Join(fmt.Errorf("a connection of type %T cannot be carried", client), task.Close())
	}
	if err != nil {
		return err
	}
	stop() // from here on, Join does it
	n.traffic.add(name, func(s *Stats) {
		s.Connections++
		s.Open++
		s.Answers = s.Answers || s.refused == t
	})
	sent, received := n.cfg.Join(ctx, from, task)
	n.traffic.add(name, func(s *Stats) { s.Open--; s.Sent += sent; s.Received += received })
	return nil
}

// Client is who connects to a task.
type Client struct {
	User    string         // who gives way to others if it has most connections
	Address netip.AddrPort // which the task sees as the source; not valid if that is to be the gateway
}

// clientOf returns the address of a client.
func clientOf(c net.Conn) netip.Addr {
	from, _ := netip.ParseAddrPort(c.RemoteAddr().String())
	return from.Addr()
}

// userOf returns whom a connection counts for: the task that connects, or the address of a client from outside.
// Programs of this node all have the same address, so they count by the service that they need. Whoever has an IPv6
// address has all of its network.
func (n *Names) userOf(from netip.Addr, p place, t target) string {
	address := from.Unmap().WithZone("")
	task, known := (*n.tasks.Load())[address]
	switch {
	case p.kind == forPrograms:
		return "the programs that need " + t.need.String()
	case (p.kind == toTasks || p.kind == datagrams) && known:
		return task.ID
	case address.Is6():
		return netip.PrefixFrom(address, 64).Masked().String()
	}
	return address.String()
}

// reach connects to the first task that answers. It goes on trying while the nodes of ready tasks do not
// answer, and while there is no ready task for a moment.
func (n *Names) reach(ctx context.Context, client Client, t target) (Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		c, again, err := n.try(ctx, n.plan.Load(), client, t)
		if !again || !wait(ctx, reopenEvery) {
			return c, err
		}
	}
}

// try connects to the first task that answers. Again reports whether one that did not may do so later.
func (n *Names) try(ctx context.Context, p *plan, client Client, t target) (c Conn, again bool, err error) {
	s, port, err := p.service(t)
	if err != nil {
		return nil, false, err
	}
	err = fmt.Errorf("no ready task of %s listens on port %d", s.Job, port)
	if !slices.ContainsFunc(s.Tasks, func(t api.ServiceTask) bool { return t.Ready }) {
		err = fmt.Errorf("no task of %s is ready: %s", s.Job, cmp.Or(s.Reason, "none listens on a port"))
	}
	tasks := order(s.Tasks, port, n.cfg.Node, rand.Shuffle)
	again = len(tasks) == 0 && slices.Contains(s.Ports, port) // one was ready a moment ago
	for _, task := range tasks {
		if ctx.Err() != nil {
			break
		}
		c, fault := n.dial(ctx, client, task, port)
		if fault == nil {
			return c, false, nil
		}
		again = again || !errors.Is(fault, ErrClosed)
		err = fmt.Errorf("%s on %s does not answer on port %d: %w", task.Task, task.NodeName, port, fault)
	}
	return nil, again, err
}

func (n *Names) dial(ctx context.Context, client Client, t api.ServiceTask, port int) (Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	return n.cfg.Dial(ctx, client, t.Node, t.Task, uint16(port))
}

// refuse counts a connection that reached no task. It logs the reason if it is the first one after a
// minute.
func (n *Names) refuse(name string, t target, reason error) {
	now := time.Now()
	n.traffic.add(name, func(s *Stats) {
		if now.Sub(s.RefusedAt) > time.Minute {
			n.cfg.Log.WithField("service", name).WithError(reason).Info("a connection reached no task")
		}
		s.Refused++
		s.Refusal, s.RefusedAt, s.refused, s.Answers = reason.Error(), now, t, false
	})
}

// reset closes c so that the client sees a reset, and not an answer that has ended.
func reset(c net.Conn) {
	if tcp, ok := c.(interface{ SetLinger(sec int) error }); ok {
		_ = tcp.SetLinger(0) // fails if c is closed already
	}
	_ = c.Close()
}

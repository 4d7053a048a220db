package mesh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/fairlimit"
	"github.com/exitae337/orchestergo/peer/network/balancer"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	taskDialTimeout    = 2 * time.Second  // for connecting to one task
	serviceDialTimeout = 10 * time.Second // for trying all tasks of a service, with retries
)

// ErrClosed is wrapped by an error of Config.Dial if the task does not listen on the port.
var ErrClosed = errors.New("connection refused")

// Conn is a connection to a task. A *net.TCPConn is one.
type Conn interface {
	io.ReadWriteCloser
	CloseWrite() error // ends the writing, and leaves the reading open
}

// A link is a new connection to the task that the balancer has chosen.
type link = balancer.Link[*backend, Conn]

// proxy connects a client that was accepted at p to a task, and returns when the connection has ended. When ctx
// ends, so does the connection.
func (m *Mesh) proxy(ctx context.Context, client net.Conn, p endpoint) {
	plan := m.plan.Load()
	t, open := plan.targetOf(p)
	if !open { // it is being closed
		reset(client)
		return
	}
	if t.domains {
		m.cfg.Domains(client, int(p.at.Port()))
		return
	}
	name := plan.nameOf(t)
	user := m.userOf(clientOf(client), p, t)
	ctx, end := m.connections.Begin(ctx, user)
	defer end()
	ctx, cut := context.WithCancel(ctx)
	defer cut()
	if p.kind == serviceTCP && !m.admit(ctx, clientOf(client), t.job, cut) {
		reset(client)
		return
	}
	err := m.join(ctx, client, user, t, name)
	if errors.Is(context.Cause(ctx), fairlimit.ErrOverLimit) {
		err = fmt.Errorf("this node has reached its limit of %d connections, most of them from %s", m.connections.Max(), user)
	}
	if err != nil {
		m.refuse(name, t, err) // first, so that whoever sees the reset finds it counted
		reset(client)
	}
}

// join connects a client to a task and copies between them. It returns when the connection has ended, or why there
// was none. Then the client is still open.
func (m *Mesh) join(ctx context.Context, client net.Conn, user string, t target, name string) error {
	from, ok := client.(Conn)
	if !ok {
		return fmt.Errorf("cannot proxy a connection of type %T", client)
	}
	stop := context.AfterFunc(ctx, func() { reset(client) })
	task, err := m.connect(ctx, client, user, t)
	if err != nil {
		return err
	}
	stop() // from here on, Join does it
	m.relay(ctx, from, task, t, name)
	return nil
}

// relay copies between a client and a task until the connection has ended, and counts that for the named service.
func (m *Mesh) relay(ctx context.Context, from Conn, task *link, t target, name string) {
	m.traffic.add(name, func(s *Stats) {
		s.Connections++
		s.Open++
		s.Recovered = s.Recovered || s.refused == t
	})
	stream := task.Use.Stream()
	sent, received := m.cfg.Join(ctx, from, task.Conn, stream.FromClient, stream.FromTask)
	task.Use.End()
	m.traffic.add(name, func(s *Stats) { s.Open--; s.Sent += sent; s.Received += received })
}

// Client is who connects to a task.
type Client struct {
	User    string         // whom the connection counts for in the fair limit; the user with the most is refused first
	Address netip.AddrPort // which the task sees as the source; not valid if that is to be the gateway
}

// clientOf returns the address of a client.
func clientOf(c net.Conn) netip.Addr {
	from, _ := netip.ParseAddrPort(c.RemoteAddr().String())
	return from.Addr()
}

// userOf returns the user for whom a connection counts in the fair limit: the task that connects, or the address
// of an external client. Programs on the node itself all have the same address, so they count by the service that
// they connect to. IPv6 clients count by their /64 network.
func (m *Mesh) userOf(from netip.Addr, p endpoint, t target) string {
	address := from.Unmap().WithZone("")
	task, known := (*m.tasks.Load())[address]
	switch {
	case p.kind == localPort:
		return "the programs that need " + t.need.String()
	case (p.kind == serviceTCP || p.kind == serviceUDP) && known:
		return task.ID
	case address.Is6():
		return netip.PrefixFrom(address, 64).Masked().String()
	}
	return address.String()
}

// dialService connects to the first task of a service that accepts. It retries for up to serviceDialTimeout while
// the nodes of ready tasks do not respond, or while the service briefly has no ready task.
func (m *Mesh) dialService(ctx context.Context, client Client, t target) (*link, error) {
	ctx, cancel := context.WithTimeout(ctx, serviceDialTimeout)
	defer cancel()
	for {
		c, again, err := m.tryTasks(ctx, m.plan.Load(), client, t)
		if !again || !timing.Sleep(ctx, minBackoff) {
			return c, err
		}
	}
}

// tryTasks dials the ready tasks of a service, the best first, and returns the first connection. again reports whether a
// retry may succeed.
func (m *Mesh) tryTasks(ctx context.Context, p *plan, client Client, t target) (c *link, again bool, err error) {
	s, port, err := p.service(t)
	if err != nil {
		return nil, false, err
	}
	err = fmt.Errorf("no ready task of job %s listens on port %d", s.Job, port)
	if !slices.ContainsFunc(s.Tasks, func(t api.ServiceTask) bool { return t.Ready }) {
		err = fmt.Errorf("no task of job %s is ready: %s", s.Job, cmp.Or(s.Reason, "no task listens on a port"))
	}
	tasks := m.backends.ready(s.Tasks, servicePort{job: s.Job, port: port}, m.cfg.Node)
	again = len(tasks) == 0 && (slices.Contains(s.Ports, port) || m.isLearning()) // one was ready a moment ago, or may be
	choice := balancer.Choose(tasks, m.policyFor(s.Job, client.Address.Addr()))
	c, faults := balancer.Dial(ctx, choice, func(ctx context.Context, b *backend) (Conn, error) {
		conn, err := m.dial(ctx, client, b.task, port)
		if err != nil {
			return nil, fmt.Errorf("task %s on node %s is not responding on port %d: %w", b.task.Task, b.task.NodeName, port, err)
		}
		return conn, nil
	})
	if c == nil {
		c = m.dialUnlisted(ctx, client, s, port)
	}
	if c != nil {
		return c, false, nil
	}
	for _, fault := range faults {
		again = again || !errors.Is(fault, ErrClosed)
		err = fault
	}
	return nil, again, err
}

func (m *Mesh) dial(ctx context.Context, client Client, t api.ServiceTask, port int) (Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, taskDialTimeout)
	defer cancel()
	return m.cfg.Dial(ctx, client, t.Node, t.Task, uint16(port))
}

// refuse counts a connection that reached no task. It logs the reason if it is the first one after a
// minute.
func (m *Mesh) refuse(name string, t target, reason error) {
	now := time.Now()
	m.traffic.add(name, func(s *Stats) {
		if now.Sub(s.RefusedAt) > time.Minute {
			m.cfg.Log.WithField("service", name).WithError(reason).Info("failed to forward a connection to a task")
		}
		s.Refused++
		s.Refusal = reason.Error()
		s.RefusedAt = now
		s.refused = t
		s.Recovered = false
	})
}

// reset closes c so that the client sees a reset, and not an answer that has ended.
func reset(c net.Conn) {
	if tcp, ok := c.(interface{ SetLinger(sec int) error }); ok {
		_ = tcp.SetLinger(0) // fails if c is closed already
	}
	_ = c.Close()
}

// DialTask connects to a TCP port of one attempt at a task ("db.0@2") on any node, whether it is ready or not. It takes at most two
// seconds. The connection counts for user in the limit of the connections between two nodes. The errors are those of Config.Dial.
func (m *Mesh) DialTask(ctx context.Context, user string, node api.NodeID, attempt string, port uint16) (Conn, error) {
	return m.dial(ctx, Client{User: user}, api.ServiceTask{Task: attempt, Node: node}, int(port))
}

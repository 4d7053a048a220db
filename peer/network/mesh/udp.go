package mesh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/network/balancer"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// All datagrams of one sender (an address and port) form a session with one task, as long as that is ready.
// Replies come from the address to which the sender wrote. What cannot be sent in time is dropped, so the reader
// never blocks.

const (
	maxQueuedPerPort   = 4 << 20   // bytes that wait to be sent to one port of a service
	maxQueuedPerSender = 256 << 10 // bytes that wait to be sent from one sender
	datagramCost       = 64        // approximate bytes of memory that a queued datagram takes besides its content
	maxOpening         = 256       // senders to one port for which a task is being chosen; others are dropped meanwhile
)

// Session proxies the datagrams of one sender to a task, and the task's replies. Sends and receives may be
// concurrent.
type Session interface {
	Send(datagrams ...[]byte) error // one after the other
	Receive() ([]byte, error)
	Close() error // ends all other calls
}

// udpProxy proxies the datagrams that arrive at one UDP port of a service, with a session for each sender.
type udpProxy struct {
	mesh     *Mesh
	endpoint endpoint
	socket   net.PacketConn
	ctx      context.Context // ends when the port is closed

	mu      sync.Mutex // guards the fields below, and those of all senders
	senders map[netip.AddrPort]*sender
	waiting int // bytes queued by all senders
	opening int // senders without a task
}

// sender is one source address and port at a udpProxy, with its queue.
type sender struct {
	from netip.AddrPort
	more chan struct{} // signals that queue is not empty; capacity 1
	ctx  context.Context
	stop context.CancelFunc

	queue    [][]byte
	waiting  int       // bytes in queue, and those that are being sent
	task     string    // "" until one is chosen
	began    time.Time // when the first datagram arrived
	used     time.Time // when the last datagram passed, in either direction
	answered bool      // the task has replied
}

// serveDatagrams proxies the datagrams that arrive at a UDP endpoint until the result is closed.
func (m *Mesh) serveDatagrams(g *gateway, at endpoint) (io.Closer, error) {
	c, err := g.ListenPacket(at.at)
	if err != nil {
		return nil, err
	}
	s := &udpProxy{mesh: m, endpoint: at, socket: c, senders: map[netip.AddrPort]*sender{}}
	ctx, stop := context.WithCancel(g.ctx)
	s.ctx = ctx
	m.serving.Go(func() {
		defer stop()
		for buf := make([]byte, 1<<16); ; { // more than a datagram can have
			size, from, err := c.ReadFrom(buf)
			switch from, ok := from.(*net.UDPAddr); {
			case err == nil && ok:
				s.enqueue(from.AddrPort(), slices.Clone(buf[:size]))
			case errors.Is(err, net.ErrClosed) || !timing.Sleep(ctx, 50*time.Millisecond):
				return
			}
		}
	})
	return s, nil
}

// Close closes the port. Datagrams that wait are dropped.
func (s *udpProxy) Close() error { return s.socket.Close() }

// enqueue puts a datagram in the queue of its sender. It never waits.
func (s *udpProxy) enqueue(from netip.AddrPort, datagram []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	one := s.senders[from]
	if one == nil {
		if s.opening >= maxOpening {
			return
		}
		s.opening++
		one = &sender{from: from, more: make(chan struct{}, 1), began: time.Now()}
		one.ctx, one.stop = context.WithCancel(s.ctx)
		s.senders[from] = one
		s.mesh.serving.Go(func() { s.proxy(one) })
	}
	one.used = time.Now()
	size := len(datagram) + datagramCost
	if one.waiting+size > maxQueuedPerSender || s.waiting+size > maxQueuedPerPort {
		return
	}
	one.queue = append(one.queue, datagram)
	one.waiting += size
	s.waiting += size
	select {
	case one.more <- struct{}{}:
	default:
	}
}

// dequeue removes and returns all queued datagrams of a sender.
func (s *udpProxy) dequeue(one *sender) [][]byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	queue := one.queue
	one.queue = nil
	return queue
}

// sent releases the queue space of datagrams that were sent.
func (s *udpProxy) sent(one *sender, datagrams [][]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range datagrams {
		one.waiting -= len(d) + datagramCost
		s.waiting -= len(d) + datagramCost
	}
}

// forget ends a sender's session and drops its queued datagrams.
func (s *udpProxy) forget(one *sender) {
	one.stop()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting -= one.waiting
	one.waiting = 0
	if one.task == "" {
		s.opening--
	}
	if s.senders[one.from] == one { // idleIn may have removed it, and a new sender may have the address
		delete(s.senders, one.from)
	}
}

// dropUnready ends the sessions with tasks that are not ready in p. The next datagrams of those senders go to
// other tasks.
func (s *udpProxy) dropUnready(p *plan) {
	ready := map[string]bool{"": true} // senders without a task yet are kept
	if to, _, err := p.service(p.endpoints[s.endpoint]); err == nil {
		for _, t := range to.Tasks {
			ready[t.Task] = t.Ready
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.senders {
		if !ready[one.task] {
			one.stop()
		}
	}
}

// proxy runs the session of a sender: it chooses a task and sends it the queued datagrams, until the session is
// idle, fails or is ended.
func (s *udpProxy) proxy(one *sender) {
	defer s.forget(one)
	t, open := s.mesh.plan.Load().endpoints[s.endpoint]
	if !open { // it is being closed
		return
	}
	if !s.mesh.admit(one.ctx, one.from.Addr(), t.job, one.stop) {
		return
	}
	to, err := s.openSession(one, t)
	if err != nil {
		if one.ctx.Err() == nil {
			s.mesh.refuse(t.job, t, fmt.Errorf("datagrams were dropped: %w", err))
		}
		return
	}
	s.mesh.traffic.add(t.job, func(s *Stats) { s.Recovered = s.Recovered || s.refused == t })
	// The session counts only from here, so that none is evicted before it has sent anything.
	ctx, end := s.mesh.sessions.Begin(one.ctx, s.mesh.userOf(one.from.Addr(), s.endpoint, t))
	defer end()
	defer context.AfterFunc(ctx, func() { _ = to.Close() })()
	defer to.Close()
	s.mesh.serving.Go(func() { s.proxyReplies(one, to) })
	for idle := time.Duration(0); idle >= 0; idle = s.idleIn(one, time.Now()) {
		timer := time.NewTimer(idle)
		select {
		case <-one.more:
		case <-timer.C:
		case <-ctx.Done():
			return
		}
		timer.Stop()
		datagrams := s.dequeue(one)
		if len(datagrams) > 0 && to.Send(datagrams...) != nil {
			return
		}
		s.sent(one, datagrams)
	}
}

// openSession opens a session with a task of the target. It retries for up to serviceDialTimeout, as TCP
// connections do.
func (s *udpProxy) openSession(one *sender, t target) (Session, error) {
	ctx, cancel := context.WithTimeout(one.ctx, serviceDialTimeout)
	defer cancel()
	for {
		f, err := s.try(ctx, one, s.mesh.plan.Load(), t)
		if err == nil || !timing.Sleep(ctx, minBackoff) {
			return f, err
		}
	}
}

// try opens a session with the best ready task that can be reached. It counts as open until the sender ends.
func (s *udpProxy) try(ctx context.Context, one *sender, p *plan, t target) (Session, error) {
	to, port, err := p.service(t)
	if err != nil {
		return nil, err
	}
	m := s.mesh
	tasks := m.backends.ready(to.Tasks, servicePort{job: to.Job, port: port, udp: true}, m.cfg.Node)
	choice := balancer.Choose(tasks, m.policyFor(to.Job, netip.Addr{}))
	opened, faults := balancer.Dial(ctx, choice, func(ctx context.Context, b *backend) (Session, error) {
		return s.dial(ctx, b, port)
	})
	switch {
	case len(faults) > 0:
		return nil, faults[len(faults)-1]
	case opened == nil:
		return nil, fmt.Errorf("no task of job %s is ready", to.Job)
	}
	context.AfterFunc(one.ctx, opened.Use.End)
	s.mu.Lock()
	one.task = opened.Task.task.Task
	s.opening--
	s.mu.Unlock()
	if now := m.plan.Load(); now != p { // the new plan has skipped this sender, which had no task yet
		s.dropUnready(now)
	}
	return opened.Conn, nil
}

func (s *udpProxy) dial(ctx context.Context, b *backend, port int) (Session, error) {
	ctx, cancel := context.WithTimeout(ctx, taskDialTimeout)
	defer cancel()
	session, err := s.mesh.cfg.DialSession(ctx, b.task.Node, b.task.Task, uint16(port))
	if err != nil {
		return nil, fmt.Errorf("task %s on node %s cannot be reached: %w", b.task.Task, b.task.NodeName, err)
	}
	return session, nil
}

// proxyReplies sends a task's replies back to the sender, until the session ends.
func (s *udpProxy) proxyReplies(one *sender, from Session) {
	defer one.stop()
	to := net.UDPAddrFromAddrPort(one.from)
	for {
		datagram, err := from.Receive()
		if err != nil {
			return
		}
		_, _ = s.socket.WriteTo(datagram, to) // the sender may have gone
		s.mu.Lock()
		one.used, one.answered = time.Now(), true
		s.mu.Unlock()
	}
}

// idleIn returns the time until a sender's session times out. If it has timed out, idleIn removes the sender and
// returns a negative value.
func (s *udpProxy) idleIn(one *sender, now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	left := one.used.Add(idleTime(one.used.Sub(one.began), one.answered)).Sub(now)
	if left <= 0 && len(one.queue) == 0 {
		delete(s.senders, one.from) // under the lock, so that the next datagram starts a new session
		return -1
	}
	return max(left, 0)
}

// idleTime returns the idle timeout of a UDP session, which depends on how long it was in use and whether the task
// has replied. The kernel's connection tracking does the same for containers.
func idleTime(used time.Duration, answered bool) time.Duration {
	if answered && used > 2*time.Second {
		return 2 * time.Minute
	}
	return 30 * time.Second
}

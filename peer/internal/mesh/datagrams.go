package mesh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Datagrams of one sender, which is an address and port, all go to one task, as long as that is ready. The answers
// come from the address to which the sender wrote. What cannot be sent in time is dropped, and nobody waits for it.

const (
	mostWaiting  = 4 << 20   // bytes that wait to be sent to one port of a service
	senderMost   = 256 << 10 // of these, from one sender
	datagramCost = 64        // bytes that a datagram takes besides its content, about
	mostOpening  = 256       // senders to one port for which a task is being chosen; others are dropped meanwhile
)

// Flow carries datagrams to a task, and those with which it answers. Sends and receives may be concurrent.
type Flow interface {
	Send(datagrams ...[]byte) error // one after the other
	Receive() ([]byte, error)
	Close() error // ends all other calls
}

// senders are those that write to one UDP port of a service.
type senders struct {
	n      *Names
	place  place
	socket net.PacketConn
	ctx    context.Context // ends when the port is closed

	mu      sync.Mutex // guards the fields below, and those of all senders
	all     map[netip.AddrPort]*sender
	waiting int // bytes
	opening int // senders without a task
}

type sender struct {
	from netip.AddrPort
	more chan struct{} // of capacity 1: something waits
	ctx  context.Context
	stop context.CancelFunc

	queue    [][]byte
	waiting  int       // bytes in queue, and those that are being sent
	task     string    // "" until one is chosen
	began    time.Time // the first datagram
	used     time.Time // the last one, in either direction
	answered bool
}

// serveDatagrams carries what comes to a UDP port until the result is closed.
func (n *Names) serveDatagrams(g *gateway, at place) (io.Closer, error) {
	c, err := g.ListenPacket(at.at)
	if err != nil {
		return nil, err
	}
	s := &senders{n: n, place: at, socket: c, all: map[netip.AddrPort]*sender{}}
	ctx, stop := context.WithCancel(g.ctx)
	s.ctx = ctx
	n.carried.Go(func() {
		defer stop()
		for buf := make([]byte, 1<<16); ; { // more than a datagram can have
			size, from, err := c.ReadFrom(buf)
			switch from, ok := from.(*net.UDPAddr); {
			case err == nil && ok:
				s.take(from.AddrPort(), slices.Clone(buf[:size]))
			case errors.Is(err, net.ErrClosed) || !wait(ctx, 50*time.Millisecond):
				return
			}
		}
	})
	return s, nil
}

// Close closes the port. Datagrams that wait are dropped.
func (s *senders) Close() error { return s.socket.Close() }

// take puts a datagram in the queue of its sender. It never waits.
func (s *senders) take(from netip.AddrPort, datagram []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	one := s.all[from]
	if one == nil {
		if s.opening >= mostOpening {
			return
		}
		s.opening++
		one = &sender{from: from, more: make(chan struct{}, 1), began: time.Now()}
		one.ctx, one.stop = context.WithCancel(s.ctx)
		s.all[from] = one
		s.n.carried.Go(func() { s.carry(one) })
	}
	one.used = time.Now()
	size := len(datagram) + datagramCost
	if one.waiting+size > senderMost || s.waiting+size > mostWaiting {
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

// next returns what waits to be sent.
func (s *senders) next(one *sender) [][]byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	queue := one.queue
	one.queue = nil
	return queue
}

// sent makes room for the datagrams that were sent.
func (s *senders) sent(one *sender, datagrams [][]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range datagrams {
		one.waiting -= len(d) + datagramCost
		s.waiting -= len(d) + datagramCost
	}
}

// forget drops a sender with all that waits.
func (s *senders) forget(one *sender) {
	one.stop()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting -= one.waiting
	one.waiting = 0
	if one.task == "" {
		s.opening--
	}
	if s.all[one.from] == one { // idleIn may have made room for the next
		delete(s.all, one.from)
	}
}

// follow ends what goes to tasks that are not ready any more. The next datagrams of those senders go to others.
func (s *senders) follow(p *plan) {
	ready := map[string]bool{"": true} // who has no task yet goes on
	if to := p.jobs[p.places[s.place].job]; to != nil {
		for _, t := range to.Tasks {
			ready[t.Task] = t.Ready
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.all {
		if !ready[one.task] {
			one.stop()
		}
	}
}

// carry sends the datagrams of a sender to a task, and returns when it has been idle, or has to choose another task.
func (s *senders) carry(one *sender) {
	defer s.forget(one)
	t, open := s.n.plan.Load().places[s.place]
	if !open { // it is being closed
		return
	}
	to, err := s.choose(one, t)
	if err != nil {
		if one.ctx.Err() == nil {
			s.n.refuse(t.job, t, fmt.Errorf("datagrams were dropped: %w", err))
		}
		return
	}
	s.n.traffic.add(t.job, func(s *Stats) { s.Answers = s.Answers || s.refused == t })
	ctx, end := s.n.flows.Begin(one.ctx, s.n.userOf(one.from.Addr(), s.place, t)) // now, so that nobody gives way who has sent nothing yet
	defer end()
	defer context.AfterFunc(ctx, func() { _ = to.Close() })()
	defer to.Close()
	s.n.carried.Go(func() { s.answer(one, to) })
	for idle := time.Duration(0); idle >= 0; idle = s.idleIn(one, time.Now()) {
		timer := time.NewTimer(idle)
		select {
		case <-one.more:
		case <-timer.C:
		case <-ctx.Done():
			return
		}
		timer.Stop()
		datagrams := s.next(one)
		if len(datagrams) > 0 && to.Send(datagrams...) != nil {
			return
		}
		s.sent(one, datagrams)
	}
}

// choose returns a flow to a task. It goes on trying for a while, as connections do.
func (s *senders) choose(one *sender, t target) (Flow, error) {
	ctx, cancel := context.WithTimeout(one.ctx, patience)
	defer cancel()
	for {
		f, err := s.try(ctx, one, s.n.plan.Load(), t)
		if err == nil || !wait(ctx, reopenEvery) {
			return f, err
		}
	}
}

// try returns a flow to the first ready task that can be reached, those of this node before others.
func (s *senders) try(ctx context.Context, one *sender, p *plan, t target) (Flow, error) {
	to, port, err := p.service(t)
	if err != nil {
		return nil, err
	}
	tasks := slices.Clone(to.Tasks)
	for i := range tasks {
		tasks[i].Ports = tasks[i].UDPPorts
	}
	err = fmt.Errorf("no task of %s is ready", to.Job)
	for _, task := range order(tasks, port, s.n.cfg.Node, rand.Shuffle) {
		f, fault := s.dial(ctx, task, port)
		if fault == nil {
			s.mu.Lock()
			one.task = task.Task
			s.opening--
			s.mu.Unlock()
			if now := s.n.plan.Load(); now != p { // which has not ended this one, since it had no task yet
				s.follow(now)
			}
			return f, nil
		}
		err = fmt.Errorf("%s on %s cannot be reached: %w", task.Task, task.NodeName, fault)
	}
	return nil, err
}

func (s *senders) dial(ctx context.Context, t api.ServiceTask, port int) (Flow, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	return s.n.cfg.DialFlow(ctx, t.Node, t.Task, uint16(port))
}

// answer sends what a task answers back to its sender, until the flow ends.
func (s *senders) answer(one *sender, from Flow) {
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

// idleIn returns in what time a sender counts as idle, or less than 0 if it does.
func (s *senders) idleIn(one *sender, now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	left := one.used.Add(idleTime(one.used.Sub(one.began), one.answered)).Sub(now)
	if left <= 0 && len(one.queue) == 0 {
		delete(s.all, one.from) // here, so that the next datagram finds another flow and not the end of this one
		return -1
	}
	return max(left, 0)
}

// idleTime returns after what time without datagrams a flow ends, which depends on how long it was in use. The kernel
// does the same with connections of containers.
func idleTime(used time.Duration, answered bool) time.Duration {
	if answered && used > 2*time.Second {
		return 2 * time.Minute
	}
	return 30 * time.Second
}

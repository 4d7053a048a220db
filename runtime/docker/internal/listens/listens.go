// Package listens finds out on which TCP and UDP ports running containers listen. The kernel reports no such changes, so the package
// polls each container's network namespace. That takes no special rights, but the containers must run on this machine.
package listens

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/hex"
	"io"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// Bounds for the pauses between two polls of a task's TCP ports. They stay short for old tasks too, because domains and nodes
// without root reach only the ports that a poll has found.
const (
	leastPause = 250 * time.Millisecond
	mostPause  = 2 * time.Second
	fullPause  = 5 * time.Minute // the longest time between two full polls, which read all sockets
)

// Tracker knows on which ports the running tasks of a node listen. It is safe for concurrent use.
type Tracker struct {
	soon chan struct{} // of capacity 1; full if Run has to poll a task earlier than it has planned

	mu    sync.Mutex       // guards tasks and their fields
	tasks map[string]*task // by container ID
}

// task is a running container, and what the last polls of its ports have found.
type task struct {
	pid          int
	startedAt    time.Time
	firstPoll    time.Time // the task's age counts from here
	address      netip.Addr
	counters     counters
	ports        []uint16  // the TCP ports on which it listens, without those on loopback; sorted; replaced and never changed
	loopback     int       // how many of its TCP sockets listened on the loopback device at the last full poll
	sockets      int       // how many TCP sockets listened on any device at the last full poll
	lastFullPoll time.Time // when all its TCP sockets were last read
	nextPoll     time.Time // when its TCP ports are due to be polled again

	udpPorts    []uint16  // the UDP ports on which it listened at lastUDPPoll
	lastUDPPoll time.Time // when ListensUDP last read its UDP sockets
}

// NewTracker returns a Tracker without tasks.
func NewTracker() *Tracker {
	return &Tracker{soon: make(chan struct{}, 1), tasks: map[string]*task{}}
}

// Fill makes the running containers in found the tracked tasks, and forgets all others. It replaces each of them in found by a copy that
// has Listens set. Containers that are new to the Tracker are polled at once. Elements of found may be nil.
func (s *Tracker) Fill(found []*runtime.Container) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.tasks
	s.tasks = map[string]*task{}
	for i, c := range found {
		if c == nil || c.State != runtime.Running || !c.Address.IsValid() || c.Proof == runtime.Copied {
			continue
		}
		t := before[c.ID]
		if t == nil || t.pid != c.PID || !t.startedAt.Equal(c.StartedAt) {
			t = &task{pid: c.PID, startedAt: c.StartedAt, firstPoll: time.Now(), address: c.Address, counters: openCounters(c.PID)}
			t.poll(t.firstPoll)
			s.wake()
		}
		s.tasks[c.ID] = t
		with := *c // found may be in the cache
		with.Listens = t.ports
		found[i] = &with
	}

	for id, t := range before {
		if s.tasks[id] != t {
			t.counters.close()
		}
	}
}

// wake makes Run poll the tasks that are due.
func (s *Tracker) wake() {
	select {
	case s.soon <- struct{}{}:
	default:
	}
}

// NoteRefused tells the Tracker that a task has refused a connection. If the port was known as open, the task gets a full poll at once.
func (s *Tracker) NoteRefused(at netip.AddrPort) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.tasks {
		if t.address == at.Addr() && slices.Contains(t.ports, at.Port()) {
			t.nextPoll, t.lastFullPoll = time.Time{}, time.Time{}
			s.wake()
		}
	}
}

// Run polls the TCP ports of the tasks until ctx ends, and calls changed when a task listens on other ports than before.
func (s *Tracker) Run(ctx context.Context, changed func()) {
	defer s.Fill(nil)
	for {
		news, next := s.pollDue(time.Now())
		if news {
			changed()
		}
		select {
		case <-time.After(time.Until(next)):
		case <-s.soon:
		case <-ctx.Done():
			return
		}
	}
}

// pollDue polls the tasks whose time has come. It reports whether the ports of any have changed, and when to call it again.
func (s *Tracker) pollDue(now time.Time) (news bool, next time.Time) {
	s.mu.Lock()
	tasks := slices.Collect(maps.Values(s.tasks))
	s.mu.Unlock()
	next = now.Add(fullPause) // Fill wakes Run for a new task
	for _, t := range tasks {
		s.mu.Lock() // for each of them, so that List need not wait for all
		if !t.nextPoll.After(now) {
			before := t.ports
			t.poll(now)
			news = news || !slices.Equal(before, t.ports)
		}
		if t.nextPoll.Before(next) {
			next = t.nextPoll
		}
		s.mu.Unlock()
	}
	return news, next
}

// pauseAt returns the pause between two polls of a task of that age. The pauses grow with the age, since most programs open their ports
// soon after their start. So clients wait little longer than the program took.
func pauseAt(age time.Duration) time.Duration { return min(max(age/64, leastPause), mostPause) }

// fullPauseAt returns for how long a task of that age needs no full poll while the number of its unconnected sockets stays the same.
// That number hides only a socket that has taken the place of another one.
func (t *task) fullPauseAt(age time.Duration) time.Duration {
	switch {
	case len(t.ports) > 0:
		return min(max(age/8, leastPause), fullPause)
	case t.loopback > 0: // as databases that listen on loopback until they have their data
		return 0
	}
	return fullPause // it has no socket to replace
}

// poll updates the TCP ports on which the task listens. A full poll reads the sockets, which can take the kernel milliseconds. Its
// counters cost little. So poll skips the full poll for a while if as many sockets are unconnected as listened before: those are nearly
// always the same ones.
func (t *task) poll(now time.Time) {
	age := now.Sub(t.firstPoll) // not since startedAt: the clock may be set back
	t.nextPoll = time.Now().Add(timing.OnGrid(pauseAt(age)))
	if now.Sub(t.lastFullPoll) < t.fullPauseAt(age) && t.counters.unconnected() == t.sockets {
		return
	}

	sockets, err := queryListeners(t.pid)
	if err != nil { // the agent is not root, or the kernel lacks tcp_diag
		sockets = readListeners(t.pid)
	}
	t.ports, t.loopback = classify(sockets)
	t.sockets = len(sockets)
	t.lastFullPoll = now
}

// engineDNS is where Docker's own DNS server listens in the network of each container.
var engineDNS = netip.AddrFrom4([4]byte{127, 0, 0, 11})

// classify returns the sorted ports of the sockets that are not on the loopback device. Loopback counts those that are, except for
// Docker's DNS server.
func classify(sockets []netip.AddrPort) (ports []uint16, loopback int) {
	ports = []uint16{} // nil would mean that nobody knows
	for _, at := range sockets {
		switch {
		case at.Addr() == engineDNS:
		case at.Addr().IsLoopback():
			loopback++
		default:
			ports = append(ports, at.Port())
		}
	}

	slices.Sort(ports)
	return slices.Compact(ports), loopback
}

// netFolder returns the directory with the files about a process's network namespace.
func netFolder(pid int) string { return "/proc/" + strconv.Itoa(pid) + "/net/" }

// readListeners is like queryListeners, and needs no rights. It is slow, because the kernel goes through the connections of the whole
// machine for each file.
func readListeners(pid int) (sockets []netip.AddrPort) {
	for _, name := range []string{"tcp", "tcp6"} {
		f, err := os.Open(netFolder(pid) + name)
		if err != nil {
			continue // the task has ended, or the machine has no IPv6
		}
		sockets = append(sockets, parseListeners(f)...)
		f.Close()
	}
	return sockets
}

// parseListeners returns the listening sockets in /proc/net/tcp or tcp6. It stops at the first other socket, since the kernel lists the
// listening ones first.
func parseListeners(text io.Reader) (sockets []netip.AddrPort) {
	const listen = "0A"
	lines := bufio.NewScanner(text)
	lines.Scan() // the heads of the columns
	for lines.Scan() {
		f := strings.Fields(lines.Text())
		if len(f) < 4 || f[3] != listen {
			break
		}
		address, port, _ := strings.Cut(f[1], ":")
		n, _ := strconv.ParseUint(port, 16, 16) // the kernel's are right
		sockets = append(sockets, netip.AddrPortFrom(readAddress(address), uint16(n)))
	}
	return sockets
}

// readAddress parses an IP address from /proc/net/tcp or the like, where it is written as hexadecimal 32-bit words in the machine's byte
// order.
func readAddress(text string) netip.Addr {
	b, _ := hex.DecodeString(text) // the kernel's are right
	for i := 0; i+4 <= len(b); i += 4 {
		binary.NativeEndian.PutUint32(b[i:], binary.BigEndian.Uint32(b[i:]))
	}
	a, _ := netip.AddrFromSlice(b)
	return a.Unmap()
}

// Package listens finds out on which TCP and UDP ports running containers listen. The kernel reports no such changes, so the package
// polls /proc/PID/net of each container. That takes no special rights, but the containers must run on this machine.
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
	"syscall"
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
			t = &task{pid: c.PID, startedAt: c.StartedAt, firstPoll: time.Now(), address: c.Address}
			t.poll(t.firstPoll)
			s.wake()
		}
		s.tasks[c.ID] = t
		with := *c // found may be in the cache
		with.Listens = t.ports
		found[i] = &with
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

// poll updates the TCP ports on which the task listens. A full poll reads all sockets, which takes the kernel milliseconds, since it
// goes through a table of the whole machine. The kernel's counters cost little. So poll skips the full poll for a while if as many
// sockets are unconnected as listened before: those are nearly always the same ones.
func (t *task) poll(now time.Time) {
	age := now.Sub(t.firstPoll) // not since startedAt: the clock may be set back
	t.nextPoll = time.Now().Add(timing.OnGrid(pauseAt(age)))
	folder := "/proc/" + strconv.Itoa(t.pid) + "/net/"
	if now.Sub(t.lastFullPoll) < t.fullPauseAt(age) && countUnconnected(folder) == t.sockets {
		return
	}
	ports := []uint16{} // nil would mean that nobody knows
	t.loopback = 0
	t.sockets = 0
	t.lastFullPoll = now
	for _, name := range []string{"tcp", "tcp6"} {
		f, err := os.Open(folder + name)
		if err != nil {
			continue // the task has ended, or the machine has no IPv6
		}
		some, private, sockets := readListens(f)
		f.Close()
		ports = append(ports, some...)
		t.loopback = t.loopback + private
		t.sockets = t.sockets + sockets
	}
	slices.Sort(ports)
	t.ports = slices.Compact(ports)
}

// countUnconnected returns how many TCP sockets of a network namespace are open but not connected: those that listen, and briefly those
// that open or close a connection. folder is /proc/PID/net/. It returns -1 if the kernel does not say.
func countUnconnected(folder string) int {
	_, v4, _ := strings.Cut(readStart(folder+"sockstat"), "\nTCP: inuse ")
	_, v6, _ := strings.Cut(readStart(folder+"sockstat6"), "TCP6: inuse ")
	_, tcp, _ := strings.Cut(readStart(folder+"snmp"), "\nTcp: ")
	heads, values, _ := strings.Cut(tcp, "\nTcp: ")
	i := slices.Index(strings.Fields(heads), "CurrEstab")
	numbers := strings.Fields(values)
	if v4 == "" || i < 0 || i >= len(numbers) {
		return -1
	}
	return firstNumber(v4) + firstNumber(v6) - firstNumber(numbers[i])
}

// readStart returns the first 4 KiB of a file, which are all of a short one in /proc.
func readStart(path string) string {
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0) // an os.File would double the system calls
	if err != nil {
		return ""
	}
	defer syscall.Close(fd)
	var b [4096]byte
	n, _ := syscall.Read(fd, b[:])
	return string(b[:max(n, 0)])
}

// firstNumber returns the number with which text begins, or 0.
func firstNumber(text string) int {
	rest := strings.TrimLeft(text, "0123456789")
	n, _ := strconv.Atoi(text[:len(text)-len(rest)])
	return n
}

// engineDNS is where Docker's own DNS server listens in the network of each container.
var engineDNS = netip.AddrFrom4([4]byte{127, 0, 0, 11})

// readListens parses /proc/net/tcp or tcp6. It returns the ports of the listening sockets that are not on the loopback device. private
// counts those that are, except for Docker's DNS server, and sockets counts all that listen. It stops at the first other socket, since
// the kernel lists the listening ones first.
func readListens(text io.Reader) (ports []uint16, private, sockets int) {
	const listen = "0A"
	lines := bufio.NewScanner(text)
	lines.Scan() // the heads of the columns
	for lines.Scan() {
		f := strings.Fields(lines.Text())
		if len(f) < 4 || f[3] != listen {
			break
		}
		sockets++
		address, port, _ := strings.Cut(f[1], ":")
		at := readAddress(address)
		n, err := strconv.ParseUint(port, 16, 16)
		switch {
		case err != nil, at == engineDNS:
		case at.IsLoopback():
			private++
		default:
			ports = append(ports, uint16(n))
		}
	}
	return ports, private, sockets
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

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
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// How often to look on which ports a task listens. Nobody tells when that changes. See pauseAt.
const (
	leastPause = 250 * time.Millisecond
	mostPause  = 2 * time.Second
	fullPause  = 5 * time.Minute // the most between two full looks
)

// Tracker knows on which TCP ports tasks listen.
type Tracker struct {
	soon chan struct{} // of capacity 1; full if run has to look at a task earlier than it thinks

	mu    sync.Mutex       // guards tasks and their fields
	tasks map[string]*task // by container ID
}

// task is a task and what the last looks have found.
type task struct {
	pid          int
	startedAt    time.Time
	firstPoll    time.Time // the first look
	address      netip.Addr
	ports        []uint16  // sorted; replaced and never changed
	loopback     int       // how many sockets of the program listened on the loopback device at the last full look
	sockets      int       // how many listened then on any device
	lastFullPoll time.Time // the last full look
	nextPoll     time.Time // when to look again

	udpPorts    []uint16  // UDP ports on which it listened at asked
	lastUDPPoll time.Time // see takes
}

func NewTracker() *Tracker {
	return &Tracker{soon: make(chan struct{}, 1), tasks: map[string]*task{}}
}

// Fill adds to the containers on which ports they listen, and forgets all others. It looks itself at those that
// are new to it.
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

// wake makes run look at what is due.
func (s *Tracker) wake() {
	select {
	case s.soon <- struct{}{}:
	default:
	}
}

// NoteRefused is called when a connection to a task was refused. The ports that are known may be out of date.
func (s *Tracker) NoteRefused(address netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.tasks {
		if t.address == address {
			t.nextPoll, t.lastFullPoll = time.Time{}, time.Time{}
			s.wake()
		}
	}
}

// Run looks at the tasks until ctx ends, and calls changed when one listens on other ports than before.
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

// pollDue looks at the tasks whose time has come. It reports whether that has brought news, and when to call
// it again.
func (s *Tracker) pollDue(now time.Time) (news bool, next time.Time) {
	s.mu.Lock()
	tasks := slices.Collect(maps.Values(s.tasks))
	s.mu.Unlock()
	next = now.Add(mostPause)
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

// pauseAt returns how long after a look at a task of that age the next one comes. The pauses grow with the age, since
// most programs open their ports soon after their start. So clients wait little longer than the program took.
func pauseAt(age time.Duration) time.Duration { return min(max(age/64, leastPause), mostPause) }

// poll finds out on which ports the task listens. To read all sockets takes the kernel milliseconds, since it
// goes through a table of the whole machine. What it counts is there at once. If as many sockets are not connected
// as listened before, those are nearly always the same.
func (t *task) poll(now time.Time) {
	age := now.Sub(t.firstPoll) // not since startedAt: the clock may be set back
	t.nextPoll = now.Add(pauseAt(age))
	folder := "/proc/" + strconv.Itoa(t.pid) + "/net/"
	setsUp := len(t.ports) == 0 && t.loopback > 0 // as databases that listen on loopback until they have their data
	if !setsUp && now.Sub(t.lastFullPoll) < min(max(age/8, leastPause), fullPause) && countUnconnected(folder) == t.sockets {
		return
	}
	ports := []uint16{} // nil would mean that nobody knows
	t.loopback, t.sockets, t.lastFullPoll = 0, 0, now
	for _, name := range []string{"tcp", "tcp6"} {
		f, err := os.Open(folder + name)
		if err != nil {
			continue // the task has ended, or the machine has no IPv6
		}
		some, private, sockets := readListens(f)
		f.Close()
		ports, t.loopback, t.sockets = append(ports, some...), t.loopback+private, t.sockets+sockets
	}
	slices.Sort(ports)
	t.ports = slices.Compact(ports)
}

// countUnconnected returns how many TCP sockets of a network are open, but not connected: those that listen, and
// for a moment those that open or close a connection. It returns -1 if the kernel does not say.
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
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	var b [4096]byte
	n, _ := f.Read(b[:])
	return string(b[:n])
}

// firstNumber returns the number with which text begins, or 0.
func firstNumber(text string) int {
	rest := strings.TrimLeft(text, "0123456789")
	n, _ := strconv.Atoi(text[:len(text)-len(rest)])
	return n
}

// engineDNS is where Docker's own DNS server listens in the network of each container.
var engineDNS = netip.AddrFrom4([4]byte{127, 0, 0, 11})

// readListens returns the ports of the sockets that listen, but not on the loopback device, from the text of
// /proc/net/tcp or tcp6. Private is how many of the program listen on that device, and sockets how many listen on
// any. The kernel writes them before all others.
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

// readAddress reads an address that the kernel has written as numbers of 32 bits.
func readAddress(text string) netip.Addr {
	b, _ := hex.DecodeString(text) // the kernel's are right
	for i := 0; i+4 <= len(b); i += 4 {
		binary.NativeEndian.PutUint32(b[i:], binary.BigEndian.Uint32(b[i:]))
	}
	a, _ := netip.AddrFromSlice(b)
	return a.Unmap()
}

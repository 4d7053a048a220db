// Package activity tells the busy TCP connections to a node's containers from the idle ones.
//
// Every connection from a domain, a service name or an ingress port ends with a socket that the agent on the task's node
// has opened. The package reads the kernel's counters of those sockets, and only when asked, so it costs the traffic
// nothing and needs to know no protocol.
package activity

import (
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// A Tracker knows the open connections to containers. The zero value is ready to use, and is safe for concurrent use.
type Tracker struct {
	// Incomplete is set while an old agent still carries connections after a reload. Any container may be busy then.
	Incomplete atomic.Bool

	mu      sync.Mutex
	sockets []socket
	pruneAt int // the length of sockets at which the closed ones are dropped

	dialedAt map[string]time.Time // when each container last got a connection, if that was recent
}

// A socket is the agent's end of one connection to a container.
type socket struct {
	container string
	conn      syscall.RawConn
	history   *history // nil until the first query
}

// Add tracks a TCP connection to a container until the connection is closed.
func (t *Tracker) Add(container string, conn net.Conn) {
	t.noteDial(container)

	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return // the connection has no socket
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	// A wrapper could report each Close, but would keep the kernel from splicing the connection.
	if len(t.sockets) >= t.pruneAt {
		t.sockets = slices.DeleteFunc(t.sockets, socket.isClosed)
		t.pruneAt = 2 * len(t.sockets)
	}
	t.sockets = append(t.sockets, socket{container: container, conn: raw})
}

// IsBusy reports whether any connection to the container is in use. It recognizes heartbeats only if it is called
// about once a second.
func (t *Tracker) IsBusy(container string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	now := time.Now()
	busy := t.Incomplete.Load()
	for i := range t.sockets {
		// No socket is skipped, because each has to update its history.
		if s := &t.sockets[i]; s.container == container && s.isBusy(now) {
			busy = true
		}
	}
	return busy
}

func (s socket) isClosed() bool { return s.conn.Control(func(uintptr) {}) != nil }

// isBusy updates the socket's history, and returns its verdict. An open socket whose counters are unknown is busy.
func (s *socket) isBusy(now time.Time) bool {
	if s.history != nil && now.Sub(s.history.readAt) < readEvery {
		return !s.isClosed() && s.history.isBusy(now)
	}

	current, err := readCounters(s.conn)
	if err != nil {
		return !s.isClosed()
	}
	if s.history == nil {
		s.history = &history{}
	}
	s.history.add(current, now)
	return s.history.isBusy(now)
}

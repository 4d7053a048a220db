package memnet

import (
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// window is how many bytes may be in flight in one direction before a writer has to wait.
const window = 256 << 10

// half is one direction of a connection.
type half struct {
	mu     sync.Mutex // guards all below
	buf    []byte
	late   [][]byte      // delayed writes in order; each moves to buf when its timer fires
	flying int           // number of bytes in late
	lands  time.Time     // when the last write in late arrives
	eof    bool          // the writer has closed its end
	gone   bool          // the reader has closed its end
	reset  bool          // the process at one end has died
	frozen bool          // the link is cut: the other end sees no change of the fields above
	wake   chan struct{} // closed and replaced at every change
}

func newHalf() *half { return &half{wake: make(chan struct{})} }

func (h *half) change(f func(h *half)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f(h)
	close(h.wake)
	h.wake = make(chan struct{})
}

// read returns wait, a channel that is closed at the next change, if there is nothing to read yet.
func (h *half) read(p []byte) (n int, wait <-chan struct{}, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.frozen:
		return 0, h.wake, nil
	case h.reset:
		return 0, nil, syscall.ECONNRESET
	case len(h.buf) > 0:
		n = copy(p, h.buf)
		h.buf = h.buf[n:]
		close(h.wake)
		h.wake = make(chan struct{})
		return n, nil, nil
	case h.eof && len(h.late) == 0:
		return 0, nil, io.EOF
	}
	return 0, h.wake, nil
}

// write takes as many bytes as there is room for. They can be read after the delay.
func (h *half) write(p []byte, delay time.Duration) (n int, wait <-chan struct{}, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case !h.frozen && h.reset:
		return 0, nil, syscall.ECONNRESET
	case !h.frozen && h.gone:
		return 0, nil, syscall.EPIPE
	case len(h.buf)+h.flying >= window:
		return 0, h.wake, nil
	}
	n = min(len(p), window-len(h.buf)-h.flying)
	if delay == 0 && len(h.late) == 0 {
		h.buf = append(h.buf, p[:n]...)
		close(h.wake)
		h.wake = make(chan struct{})
		return n, nil, nil
	}
	if at := time.Now().Add(delay); at.After(h.lands) {
		h.lands = at
	}
	h.late = append(h.late, slices.Clone(p[:n]))
	h.flying = h.flying + n
	time.AfterFunc(time.Until(h.lands), h.land)
	return n, nil, nil
}

// land makes the oldest delayed write readable.
func (h *half) land() {
	h.change(func(h *half) {
		if len(h.late) > 0 { // there is none if the connection was reset meanwhile
			h.buf, h.flying = append(h.buf, h.late[0]...), h.flying-len(h.late[0])
			h.late = h.late[1:]
		}
	})
}

// link is an open connection between two nodes. ends[0] has dialled.
type link struct {
	net  *Net
	ends [2]string
	port int      // that ends[0] has dialed
	dirs [2]*half // dirs[i] has what ends[i] writes

	// Guarded by net.mu.
	stuck     bool         // see Net.Strand
	cutAt     time.Time    // zero while both directions work
	unackedAt [2]time.Time // when each end first wrote after cutAt
}

// reset resets the connection because the process at one end has died.
func (l *link) reset(name string) {
	for i, end := range l.ends {
		if end == name {
			l.dirs[i].change(func(h *half) {
				h.reset = true
				h.eof = true
				h.buf = nil
				h.late = nil
				h.flying = 0
			})
			l.dirs[1-i].change(func(h *half) {
				h.reset = true
				h.gone = true
				h.buf = nil
				h.late = nil
				h.flying = 0
			})
		}
	}
}

// close is called once by each end.
func (l *link) close(side int) {
	l.dirs[side].change(func(h *half) { h.eof = true })
	l.dirs[1-side].change(func(h *half) { h.gone = true })
	for _, h := range l.dirs {
		h.mu.Lock()
		over := h.eof && h.gone
		h.mu.Unlock()
		if !over {
			return
		}
	}
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	delete(l.net.links, l)
}

// conn is one end of a link.
type conn struct {
	link          *link
	side          int
	in, out       *half
	local, remote net.Addr
	once          sync.Once
	closed        chan struct{}
	rd, wd        *deadline
	quickened     atomic.Bool // it sends a keepalive each second
}

func newConn(l *link, side int, local, remote net.Addr) *conn {
	c := &conn{link: l, side: side, in: l.dirs[1-side], out: l.dirs[side], local: local, remote: remote,
		closed: make(chan struct{}), rd: newDeadline(), wd: newDeadline()}
	l.net.conns.Store(addresses(local, remote), c)
	return c
}

func addresses(local, remote net.Addr) [2]string { return [2]string{local.String(), remote.String()} }

func (c *conn) Read(p []byte) (int, error) {
	for {
		if c.isClosed() {
			return 0, net.ErrClosed
		}
		expired := c.rd.wait()
		select {
		case <-expired:
			return 0, os.ErrDeadlineExceeded
		default:
		}
		n, wait, err := c.in.read(p)
		if wait == nil {
			return n, err
		}
		select {
		case <-wait:
		case <-c.closed:
		case <-expired:
		}
	}
}

func (c *conn) Write(p []byte) (done int, err error) {
	c.link.noteWrite(c.side)
	for {
		if c.isClosed() {
			return done, net.ErrClosed
		}
		expired := c.wd.wait()
		select {
		case <-expired:
			return done, os.ErrDeadlineExceeded
		default:
		}
		n, wait, err := c.out.write(p[done:], c.link.net.takes())
		done += n
		if err != nil || done == len(p) {
			return done, err
		}
		if wait == nil {
			continue
		}
		select {
		case <-wait:
		case <-c.closed:
		case <-expired:
		}
	}
}

func (c *conn) isClosed() bool {
	select {
	case <-c.closed:
		return true
	default:
		return false
	}
}

func (c *conn) Close() error {
	c.once.Do(func() {
		close(c.closed)
		c.link.net.conns.CompareAndDelete(addresses(c.local, c.remote), c)
		c.rd.set(time.Time{})
		c.wd.set(time.Time{})
		c.link.close(c.side)
	})
	return nil
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }

func (c *conn) SetDeadline(t time.Time) error {
	c.rd.set(t)
	c.wd.set(t)
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error  { c.rd.set(t); return nil }
func (c *conn) SetWriteDeadline(t time.Time) error { c.wd.set(t); return nil }

// deadline is a channel that is closed at a time that can be moved.
type deadline struct {
	mu      sync.Mutex // guards what follows
	timer   *time.Timer
	round   int // counts calls of set, so that a stopped timer that fires anyway does nothing
	expired chan struct{}
}

func newDeadline() *deadline { return &deadline{expired: make(chan struct{})} }

func (d *deadline) set(t time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
	}
	d.round++
	select {
	case <-d.expired:
		d.expired = make(chan struct{})
	default:
	}
	if t.IsZero() {
		return
	}
	round := d.round
	left := time.Until(t)
	if left <= 0 {
		close(d.expired)
		return
	}
	d.timer = time.AfterFunc(left, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.round == round {
			close(d.expired)
		}
	})
}

func (d *deadline) wait() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.expired
}

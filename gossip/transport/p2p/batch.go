package p2p

import (
	"net"
	"runtime"
	"sync"

	"github.com/libp2p/go-libp2p/p2p/security/noise"
)

const (
	maxFrame    = noise.MaxPlaintextLength // bytes of a frame of yamux; a larger one would take a second message of Noise
	frameHeader = 12                       // bytes
	maxBatch    = 16 << 10                 // bytes; for larger frames the copy costs about as much as it saves
)

// WriteSize is the most bytes that a stream sends as one message. Bulk is cheapest in writes of this size.
const WriteSize = maxFrame - frameHeader

// A batchConn joins the small writes of a moment into one. yamux writes each frame by itself, which takes a system call and a packet on
// both hosts. No write waits for a timer. Close drops what is pending, as yamux drops the frames in its own queue.
type batchConn struct {
	net.Conn
	filled chan struct{} // of capacity 1; says that there may be pending bytes
	closed chan struct{}
	once   sync.Once // closes closed

	mu      sync.Mutex // guards the fields below, and is held while Conn is written to
	pending []byte
	err     error // of the first write that has failed
}

func newBatchConn(c net.Conn) *batchConn {
	b := &batchConn{Conn: c, filled: make(chan struct{}, 1), closed: make(chan struct{})}
	go b.run()
	return b
}

func (c *batchConn) Write(frame []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.pending)+len(frame) > maxBatch {
		c.flush()
	}
	if c.err != nil {
		return 0, c.err
	}
	if len(frame) > maxBatch {
		return c.Conn.Write(frame)
	}
	c.pending = append(c.pending, frame...)
	select {
	case c.filled <- struct{}{}:
	default:
	}
	return len(frame), nil
}

// run writes the pending bytes whenever there are some, until c is closed.
func (c *batchConn) run() {
	for {
		select {
		case <-c.closed:
			return
		case <-c.filled:
		}
		runtime.Gosched() // goroutines that can run now add their frames first
		c.mu.Lock()
		c.flush()
		c.mu.Unlock()
	}
}

// flush writes the pending bytes. After an error it closes c, since their writer has returned, and only the reader may notice. The caller
// holds mu.
func (c *batchConn) flush() {
	if len(c.pending) == 0 {
		return
	}
	_, c.err = c.Conn.Write(c.pending)
	c.pending = c.pending[:0]
	if c.err != nil {
		_ = c.Close()
	}
}

func (c *batchConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

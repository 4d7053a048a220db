package p2p

import (
	"net"
	"runtime"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/p2p/security/noise"
)

const (
	maxFrame    = noise.MaxPlaintextLength // bytes of a frame of yamux; a larger one would take a second message of Noise
	frameHeader = 12                       // bytes
	maxBatch    = 16 << 10                 // bytes; for larger frames the copy costs about as much as it saves
)

// WriteSize is the most bytes that a stream sends as one message. Bulk is cheapest in writes of this size.
const WriteSize = maxFrame - frameHeader

// closeTimeout limits the last write of a connection, which blocks only if the socket's buffer is full.
const closeTimeout = 100 * time.Millisecond

// A batchConn joins the small writes of a moment into one. yamux writes each frame by itself, which takes a system call and a packet on
// both hosts. No write waits for a timer.
type batchConn struct {
	net.Conn
	filled chan struct{} // of capacity 1; says that there may be pending bytes
	closed chan struct{}
	once   sync.Once // closes closed

	// writing is a lock that guards the fields below, and is held while Conn is written to. It is a channel because virtual time stands
	// still while a goroutine waits for a mutex, so a blocked write would never time out in tests.
	writing chan struct{}
	pending []byte
	err     error // of the first write that has failed
}

func newBatchConn(c net.Conn) *batchConn {
	b := &batchConn{Conn: c, filled: make(chan struct{}, 1), closed: make(chan struct{}), writing: make(chan struct{}, 1)}
	go b.run()
	return b
}

func (c *batchConn) lock()   { c.writing <- struct{}{} }
func (c *batchConn) unlock() { <-c.writing }

func (c *batchConn) Write(frame []byte) (int, error) {
	c.lock()
	defer c.unlock()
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
		c.lock()
		c.flush()
		c.unlock()
	}
}

// flush writes the pending bytes. After an error it closes c, since their writer has returned, and only the reader may notice. The caller
// holds the lock.
func (c *batchConn) flush() {
	if len(c.pending) == 0 {
		return
	}
	_, c.err = c.Conn.Write(c.pending)
	c.pending = c.pending[:0]
	if c.err != nil {
		_ = c.abort()
	}
}

// Close sends the pending bytes and closes the connection, so that batching does not cost a stopping node its last messages. As on a plain
// connection, Close interrupts a write in progress, which may be waiting for a dead peer.
func (c *batchConn) Close() error {
	select {
	case c.writing <- struct{}{}:
		overdue := time.AfterFunc(closeTimeout, func() { _ = c.abort() })
		c.flush()
		overdue.Stop()
		c.err = net.ErrClosed
		c.unlock()
	default:
	}
	return c.abort()
}

// abort closes the connection without sending the pending bytes.
func (c *batchConn) abort() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

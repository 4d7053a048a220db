package tunnel

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

// Conn is what a TCP connection and a connection to a task of another node have in common.
type Conn interface {
	io.ReadWriteCloser
	CloseWrite() error // ends the writing, and leaves the reading open
}

// A Watcher is told what comes from one end of a connection, before the other end sees it: nil for the first bytes, and at last io.EOF,
// or the error that has ended the copying.
type Watcher func(error)

func (w Watcher) tell(err error) {
	if w != nil {
		w(err)
	}
}

// JoinWatched copies between a and b until both directions have ended, and closes both. It returns how many bytes it has copied to b and
// to a. When one end stops writing, the other end sees that, and can still answer. When one end is reset, or ctx ends, both are reset.
// Either Watcher may be nil.
func JoinWatched(ctx context.Context, a, b Conn, fromA, fromB Watcher) (toB, toA int64) {
	toB, toA, _ = joinWatched(ctx, a, b, fromA, fromB)
	return toB, toA
}

// errReset says that a connection has not ended in order.
var errReset = errors.New("the connection was reset")

// join is JoinWatched without watchers, and returns errReset if it has reset a and b. A stream is reset in the background, so the
// caller must not close it then.
func join(ctx context.Context, a, b Conn) (toB, toA int64, err error) {
	return joinWatched(ctx, a, b, nil, nil)
}

func joinWatched(ctx context.Context, a, b Conn, fromA, fromB Watcher) (toB, toA int64, err error) {
	var aborted atomic.Bool
	abort := func() {
		if !aborted.Swap(true) {
			reset(a)
			reset(b)
		}
	}
	defer context.AfterFunc(ctx, abort)()
	var back sync.WaitGroup
	back.Go(func() { toA = forward(a, b, fromB, abort) })
	toB = forward(b, a, fromA, abort)
	back.Wait()
	if aborted.Load() { // closing a connection that is being reset could look like an orderly end
		return toB, toA, errReset
	}
	_, _ = a.Close(), b.Close()
	return toB, toA, nil
}

// forward copies from one connection to the other until EOF, and then half-closes to. It calls abort after an
// error.
func forward(to, from Conn, watch Watcher, abort func()) (n int64) {
	_, toTCP := to.(*net.TCPConn)
	_, fromTCP := from.(*net.TCPConn)
	var err error
	if toTCP && fromTCP {
		n, err = splice(to, from, watch)
	} else {
		n, err = copyAll(to, &watchedReader{from, watch})
	}
	watch.tell(cmp.Or(err, io.EOF))
	if err == nil {
		err = to.CloseWrite()
	}
	if err != nil {
		abort()
	}
	return n
}

// splice has the kernel copy between two sockets, apart from the first bytes, which watch has to learn of.
func splice(to io.Writer, from io.Reader, watch Watcher) (int64, error) {
	first := make([]byte, smallBuffer)
	n, err := from.Read(first)
	if errors.Is(err, io.EOF) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	watch.tell(nil)
	n, err = to.Write(first[:n])
	if err != nil {
		return int64(n), err
	}
	rest, err := io.Copy(to, from)
	return int64(n) + rest, err
}

// A watchedReader tells a Watcher of its first bytes.
type watchedReader struct {
	io.Reader
	watch Watcher // nil once it was told
}

func (r *watchedReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if n > 0 {
		r.watch.tell(nil)
		r.watch = nil
	}
	return n, err
}

// Most connections are idle most of the time, so each direction waits with a small buffer. While
// much arrives at once, it takes a large one from the pool.
const (
	smallBuffer = 4 << 10
	largeBuffer = p2p.WriteSize
)

var largeBuffers = sync.Pool{New: func() any { return new([largeBuffer]byte) }}

// copyAll is like io.Copy, but holds a large buffer only while it is of use.
func copyAll(to io.Writer, from io.Reader) (copied int64, err error) {
	small := make([]byte, smallBuffer)
	buf := small
	var large *[largeBuffer]byte
	defer func() {
		if large != nil {
			largeBuffers.Put(large)
		}
	}()
	for {
		n, err := from.Read(buf)
		if n > 0 {
			written, err := to.Write(buf[:n])
			copied += int64(written)
			if err != nil {
				return copied, err
			}
		}
		switch {
		case errors.Is(err, io.EOF):
			return copied, nil
		case err != nil:
			return copied, err
		case n == smallBuffer && large == nil:
			large = largeBuffers.Get().(*[largeBuffer]byte)
			buf = large[:]
		case n < smallBuffer && large != nil:
			largeBuffers.Put(large)
			large, buf = nil, small
		}
	}
}

// reset closes c so that the other end sees a reset, not an orderly end. It does not block.
func reset(c Conn) {
	if s, ok := c.(stream); ok {
		interrupt(s)
		go func() { _ = s.Reset() }() // waits for the data connection, which may be cut
		return
	}
	if c, ok := c.(interface{ SetLinger(sec int) error }); ok {
		_ = c.SetLinger(0)
	}
	_ = c.Close()
}

// stream is the part of a libp2p stream that TCP connections do not have, or that works differently.
type stream interface {
	SetDeadline(time.Time) error
	Reset() error
}

// interrupt ends the reads and writes of a stream, also those that wait for a data connection that
// is cut.
func interrupt(s stream) { _ = s.SetDeadline(time.Unix(1, 0)) }

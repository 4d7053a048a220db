package httpproxy

import (
	"runtime"
	"slices"
	"sync"
	"time"
)

const batchSize = 66 << 10 // room for four records of TLS

var batches = sync.Pool{New: func() any { return new([batchSize]byte) }}

// A batchConn lies below TLS, and joins the writes of HTTP/2, where nearly each frame would take a system call, and a full one two. A
// goroutine sends what is queued as soon as it runs, so nothing waits for a timer or a flush. HTTP/1 would gain nothing.
type batchConn struct {
	*clientConn
	http2 bool // the client offers it; set before the first write

	mu      sync.Mutex
	moved   sync.Cond // the queue was taken, or sending has ended
	queue   []byte    // from batches; nil if empty
	sending bool
	err     error // of the first write that has failed
}

func newBatchConn(c *clientConn) *batchConn {
	b := &batchConn{clientConn: c}
	b.moved.L = &b.mu
	return b
}

func (b *batchConn) Write(p []byte) (n int, err error) {
	if !b.http2 {
		return b.clientConn.Write(p)
	}
	for part := range slices.Chunk(p, batchSize) {
		if err := b.enqueue(part); err != nil {
			return n, err
		}
		n += len(part)
	}
	return n, nil
}

// enqueue waits for room in the queue, and adds p.
func (b *batchConn) enqueue(p []byte) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for len(b.queue)+len(p) > batchSize {
		b.moved.Wait()
	}
	if b.err != nil {
		return b.err
	}
	if b.queue == nil {
		b.queue = batches.Get().(*[batchSize]byte)[:0]
	}
	b.queue = append(b.queue, p...)
	if !b.sending {
		b.sending = true
		go b.send()
	}
	return nil
}

// send writes the queue until it is empty.
func (b *batchConn) send() {
	var err error
	for {
		runtime.Gosched() // other goroutines write the next frames
		batch := b.take(err)
		if batch == nil {
			return
		}
		_, err = b.clientConn.Write(batch)
		batches.Put((*[batchSize]byte)(batch[:batchSize]))
		if err != nil {
			_ = b.clientConn.Close() // no further Write may come to be told
		}
	}
}

// take notes the result of the last write, and returns the next batch. It returns nil when sending ends.
func (b *batchConn) take(err error) (batch []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil {
		batch = b.queue
	}
	b.queue = nil
	b.err = err
	b.sending = batch != nil
	b.moved.Broadcast()
	return batch
}

// Close waits until all is sent, or sending has failed.
func (b *batchConn) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.sending {
		b.moved.Wait()
	}
	return b.clientConn.Close()
}

// SetWriteDeadline does nothing, since a clientConn sets its own. That of a closing tls.Conn would cut off the queue.
func (b *batchConn) SetWriteDeadline(time.Time) error { return nil }

func (b *batchConn) SetDeadline(t time.Time) error { return b.SetReadDeadline(t) }

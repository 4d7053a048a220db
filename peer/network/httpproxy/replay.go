package httpproxy

import (
	"io"
	"net/http"
	"sync"
)

// maxReplay is how many bytes of a body are kept for sending it again. Most servers let a stream that they do not process send 64 KiB.
const maxReplay = 128 << 10

// A replay is the body of a request to tasks that speak HTTP/2. It keeps the beginning, since a task may refuse a stream of which it has
// got a part.
type replay struct {
	source io.Reader

	mu      sync.Mutex
	data    []byte        // from source
	next    int           // how much of data the open reader has returned
	dropped bool          // data no longer begins where the body does
	err     error         // of source, after data
	filled  chan struct{} // closed when the read of source returns; nil if none is under way
}

// open returns a reader of the body from its beginning. The one before has to be closed, and r has to be whole.
func (r *replay) open() io.ReadCloser {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.next = 0
	return &replayReader{replay: r, closed: make(chan struct{})}
}

// isWhole reports whether the body can be read from its beginning.
func (r *replay) isWhole() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.dropped
}

// fill reads from the source once.
func (r *replay) fill() {
	buf := buffers.Get()
	defer buffers.Put(buf)
	n, err := r.source.Read(buf)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.data = append(r.data, buf[:n]...)
	r.err = err
	close(r.filled)
	r.filled = nil
}

// A replayReader reads a replay for one try. Close interrupts Read: the transport does not report the end of a stream while it reads the
// body, and the client of a stream may be silent for any time.
type replayReader struct {
	*replay
	closed   chan struct{}
	isClosed bool // guarded by mu
}

func (r *replayReader) Read(p []byte) (int, error) {
	for {
		n, filled, err := r.poll(p)
		if filled == nil {
			return n, err
		}
		select {
		case <-filled:
		case <-r.closed:
		}
	}
}

// poll reads what is there. If nothing is, it returns a channel to wait for.
func (r *replayReader) poll(p []byte) (n int, filled <-chan struct{}, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isClosed {
		return 0, nil, http.ErrBodyReadAfterClose
	}
	n = copy(p, r.data[r.next:])
	r.next += n
	switch {
	case r.next < len(r.data):
		return n, nil, nil
	case n > 0 || r.err != nil:
		return n, nil, r.err
	}
	if r.dropped || len(r.data) > maxReplay {
		r.data = r.data[:0]
		r.next = 0
		r.dropped = true
	}
	if r.filled == nil {
		r.filled = make(chan struct{})
		go r.fill()
	}
	return 0, r.filled, nil
}

func (r *replayReader) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.isClosed {
		r.isClosed = true
		close(r.closed)
	}
	return nil
}

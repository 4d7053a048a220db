package httpproxy

import (
	"errors"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// A body is that of a client's request. It stays open when a transport closes it, so that another task can get it after a failed dial.
type body struct {
	io.ReadCloser
	control  *http.ResponseController
	patient  bool        // the client may pause for any time, as in a stream of gRPC
	begun    atomic.Bool // some of it may have been sent
	finished atomic.Bool // the handler has returned

	mu      sync.Mutex // guards the fields below, and is held while control is used
	ended   bool       // all was read, or the handler has returned
	reading bool       // a Read waits for the client
	readAt  time.Time  // when the last Read returned
	err     error      // why the client has not sent all of it
}

func (b *body) Read(p []byte) (int, error) {
	if b.finished.Load() {
		return 0, http.ErrBodyReadAfterClose
	}
	b.begun.Store(true)
	b.beforeRead()
	n, err := b.ReadCloser.Read(p)
	b.afterRead(err)
	return n, err
}

func (b *body) beforeRead() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reading = true
	if !b.patient {
		b.setDeadline(time.Now().Add(stallTime))
	}
}

func (b *body) afterRead(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reading = false
	b.readAt = time.Now()
	switch {
	case b.ended:
	case err != nil && !errors.Is(err, io.EOF):
		b.err = err
		b.setDeadline(b.readAt)
	case !b.patient:
		b.setDeadline(time.Time{}) // the task may take any time for what it has got
	}
	b.ended = b.ended || err != nil
}

// failure returns why the client has not sent all of the body, or nil. b may be nil.
func (b *body) failure() error {
	if b == nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.err
}

// awaitedWithin reports whether the proxy has waited for the client to send more within the last d. b may be nil.
func (b *body) awaitedWithin(d time.Duration) bool {
	if b == nil {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.reading || time.Since(b.readAt) < d
}

func (b *body) Close() error { return nil }

// finish bounds the time for which the server waits for the rest of the body, once the request is answered.
func (b *body) finish() {
	b.finished.Store(true)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.setDeadline(time.Now().Add(headerTime))
	b.ended = true
}

// setDeadline sets the deadline for reading, unless the body has ended. The caller holds b.mu.
func (b *body) setDeadline(t time.Time) {
	if !b.ended {
		_ = b.control.SetReadDeadline(t) // it fails only if the client has gone
	}
}

package httpproxy

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// keepIdle is how long a connection to a task waits for the next request. Servers wait two seconds at least, so none closes one just as
	// a request is sent.
	keepIdle = time.Second

	redialAfter = 100 * time.Millisecond // the pause before a request dials a task again
	shunFor     = 2 * time.Second        // for which other tasks come first after one has failed
)

// An exchange is the state of one request on its way to a task.
type exchange struct {
	client     client
	site, path string
	route      *route
	body       *body // nil if the request has none
	began      time.Time
	backend    *backend   // for which it counts as open, or nil
	chosenFrom *route     // the route, as it was when backend was chosen
	failed     []*backend // those that have failed for it
	counted    bool
}

type exchangeKey struct{}

func exchangeOf(r *http.Request) *exchange { return r.Context().Value(exchangeKey{}).(*exchange) }

// release ends the request's part in the load of its task.
func (x *exchange) release() {
	if x.backend != nil {
		x.backend.open.Add(-1)
		x.backend = nil
	}
}

// count counts the request for its job, once.
func (x *exchange) count(status int) {
	if !x.counted {
		x.route.counter.add(status, time.Since(x.began))
		x.counted = true
	}
}

// balancer is the http.RoundTripper that chooses a task for each request.
type balancer struct{ *Proxy }

func (p balancer) RoundTrip(r *http.Request) (*http.Response, error) {
	x := exchangeOf(r)
	until := x.began.Add(holdTime)
	mayRepeat := x.body == nil && (r.Method == http.MethodGet || r.Method == http.MethodHead)
	if x.body != nil {
		r = r.WithContext(r.Context()) // a shallow copy
		r.Body = x.body                // the reverse proxy has wrapped it in one that a transport can close
	}
	for {
		b, err := p.await(r.Context(), x, until)
		if err != nil {
			return nil, err
		}
		b.open.Add(1)
		x.backend = b
		resp, err := b.transport.RoundTrip(r)
		if r.Context().Err() == nil { // else the client has left
			x.chosenFrom.countTry(b, err != nil || resp.StatusCode >= http.StatusInternalServerError)
		}
		if err == nil || r.Context().Err() != nil {
			return resp, err
		}
		x.release()
		b.failedAt.Store(int64(time.Since(epoch)))
		if !slices.Contains(x.failed, b) {
			x.failed = append(x.failed, b)
		}
		unsent := errors.As(err, new(dialError)) && (x.body == nil || !x.body.begun.Load())
		switch {
		case unsent:
		case mayRepeat:
			mayRepeat, until = false, time.Now().Add(holdTime) // it may have waited long for a node that has died
		default:
			return nil, err
		}
	}
}

// await returns the task that is to get the request, and waits for one until that time. After it, only a task counts that has not failed
// lately, since dials to a dead machine may have taken all the time.
func (p *Proxy) await(ctx context.Context, x *exchange, until time.Time) (*backend, error) {
	for {
		table := p.routing.Load()
		r := table.sites[x.site].route(x.path)
		left := time.Until(until)
		if r == nil {
			return nil, errNoTask
		}
		if b := choose(r.backends, x.failed); b != nil && (left > 0 || !slices.Contains(x.failed, b) && !b.isShunned()) {
			x.chosenFrom = r
			return b, nil
		}
		if !r.runs || left <= 0 {
			return nil, errNoTask
		}
		if len(r.backends) > 0 {
			left = min(left, redialAfter)
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-table.outdated:
		case <-time.After(left):
		}
	}
}

// epoch is the origin of backend.failedAt, which follows the monotonic clock.
var epoch = time.Now()

// isShunned reports whether b has failed within shunFor.
func (b *backend) isShunned() bool {
	failed := b.failedAt.Load()
	return failed != 0 && time.Since(epoch)-time.Duration(failed) < shunFor
}

// choose returns the backend with the fewest open requests, or nil. One that has just failed, or is among those that have failed for this
// request, counts only if all are like that, and not before redialAfter. Chance decides among equals.
func choose(all, failed []*backend) (best *backend) {
	if len(all) == 0 {
		return nil
	}
	now, first := time.Since(epoch), rand.IntN(len(all))
	var bestLoad int64
	for i := range all {
		b := all[(first+i)%len(all)]
		load := b.open.Load()
		if at := b.failedAt.Load(); at != 0 {
			if ago := now - time.Duration(at); ago < redialAfter {
				continue
			} else if ago < shunFor || slices.Contains(failed, b) {
				load += 1 << 32
			}
		}
		if best == nil || load < bestLoad {
			best, bestLoad = b, load
		}
	}
	return best
}

type backendKey struct {
	Task
	h2c bool
}

// A backend is the pool of connections to one port of a task.
type backend struct {
	transport *http.Transport
	open      atomic.Int64 // requests
	failedAt  atomic.Int64 // since epoch; 0 if it has not failed

	mu    sync.Mutex
	conns map[*taskConn]bool
}

// A dialError says that nothing has reached the task.
type dialError struct{ error }

func newBackend(key backendKey, dial func(context.Context, Task) (io.ReadWriteCloser, error)) *backend {
	b := &backend{conns: map[*taskConn]bool{}}
	b.transport = &http.Transport{
		MaxIdleConnsPerHost: 256, IdleConnTimeout: keepIdle, DisableCompression: true, ExpectContinueTimeout: time.Second,
		MaxResponseHeaderBytes: 1 << 20,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			stream, err := dial(ctx, key.Task)
			if err != nil {
				return nil, dialError{err}
			}
			c := &taskConn{stream, b}
			b.mu.Lock()
			defer b.mu.Unlock()
			b.conns[c] = true
			return c, nil
		},
	}
	if key.h2c {
		b.transport.Protocols = new(http.Protocols)
		b.transport.Protocols.SetUnencryptedHTTP2(true)
	}
	return b
}

// disconnect closes all connections to the task, also those with requests.
func (b *backend) disconnect() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for c := range b.conns {
		go abort(c) // it may wait for a node that does not answer
	}
}

// abort closes c without waiting for the other side.
func abort(c *taskConn) {
	if s, ok := c.ReadWriteCloser.(interface{ Reset() error }); ok {
		_ = s.Reset() // it may be closed already
	}
	_ = c.Close()
}

// A taskConn is a connection to a task as a net.Conn, of which http.Transport needs neither the addresses nor the deadlines.
type taskConn struct {
	io.ReadWriteCloser
	of *backend
}

func (c *taskConn) Close() error {
	c.of.mu.Lock()
	delete(c.of.conns, c)
	c.of.mu.Unlock()
	return c.ReadWriteCloser.Close()
}

func (c *taskConn) CloseWrite() error                { return closeWrite(c.ReadWriteCloser) }
func (c *taskConn) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (c *taskConn) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (c *taskConn) SetDeadline(time.Time) error      { return nil }
func (c *taskConn) SetReadDeadline(time.Time) error  { return nil }
func (c *taskConn) SetWriteDeadline(time.Time) error { return nil }

// closeWrite ends the writing to c if that can be done by itself, and else closes it.
func closeWrite(c io.Closer) error {
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return c.Close()
}

package httpproxy

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync"
	"time"

	lb "github.com/exitae337/orchestergo/peer/internal/network/balancer"
)

const (
	// keepIdle is how long a connection to a task waits for the next request. Servers wait two seconds at least, so none closes one just as
	// a request is sent.
	keepIdle = time.Second

	redialAfter = 100 * time.Millisecond // the pause before a request dials a task again
)

// An exchange is the state of one request on its way to a task.
type exchange struct {
	client     client
	site, path string
	route      *route
	body       *body // nil if the request has none
	began      time.Time
	use        *lb.Use    // its part in the load of a task, or nil
	failed     []*backend // those that have failed for it since its last pause
	counted    bool
}

type exchangeKey struct{}

func exchangeOf(r *http.Request) *exchange { return r.Context().Value(exchangeKey{}).(*exchange) }

// release ends the request's part in the load of its task.
func (x *exchange) release() {
	if x.use != nil {
		x.use.End()
		x.use = nil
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
		to, backends, err := p.await(r.Context(), x, until)
		if err != nil {
			return nil, err
		}
		resp, err := x.try(r, to, backends)
		if err == nil || r.Context().Err() != nil {
			return resp, err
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

// try sends the request to the best of backends: on a connection from its pool, or else to the first that a dial reaches.
func (x *exchange) try(r *http.Request, to *route, backends []*backend) (*http.Response, error) {
	choice := lb.Choose(backends, lb.FewestOpen)
	resp, err := x.send(r, to, choice.First(), choice.First().Begin())
	if !errors.Is(err, errNoConnection) || x.body != nil && x.body.begun.Load() {
		return resp, err
	}
	link, errs := lb.Dial(r.Context(), choice, func(ctx context.Context, b *backend) (io.ReadWriteCloser, error) {
		c, err := b.dial(ctx)
		if err != nil && ctx.Err() == nil {
			to.countTry(b, true)
		}
		return c, err
	})
	if link == nil {
		x.failed = append(x.failed, backends...)
		return nil, dialError{errors.Join(append(errs, r.Context().Err())...)}
	}
	fresh := make(dialed, 1)
	fresh <- link.Conn
	defer func() {
		if c := fresh.take(); c != nil { // the pool has had one meanwhile
			_ = c.Close()
		}
	}()
	return x.send(r.WithContext(context.WithValue(r.Context(), dialedKey{}, fresh)), to, link.Task, link.Use)
}

// send sends the request to b, and tells use how that went.
func (x *exchange) send(r *http.Request, to *route, b *backend, use *lb.Use) (*http.Response, error) {
	x.use = use
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { use.Ask() }}
	resp, err := b.transport.RoundTrip(r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
	if err == nil {
		use.Answer()
		to.countTry(b, resp.StatusCode >= http.StatusInternalServerError)
		return resp, nil
	}
	if r.Context().Err() == nil && !errors.Is(err, errNoConnection) {
		use.Fail()
		to.countTry(b, true)
		x.failed = append(x.failed, b)
	}
	x.release()
	return nil, err
}

// await returns the request's route, and those of its tasks that have not failed for the request. It waits for one until that time, and
// after each pause all tasks count again.
func (p *Proxy) await(ctx context.Context, x *exchange, until time.Time) (*route, []*backend, error) {
	for {
		table := p.routing.Load()
		r := table.sites[x.site].route(x.path)
		if r == nil {
			return nil, nil, errNoTask
		}
		backends := r.backends
		if len(x.failed) > 0 {
			backends = slices.DeleteFunc(slices.Clone(backends), func(b *backend) bool { return slices.Contains(x.failed, b) })
		}
		if len(backends) > 0 {
			return r, backends, nil
		}
		left := time.Until(until)
		if !r.runs || left <= 0 {
			return nil, nil, errNoTask
		}
		if len(r.backends) > 0 {
			left = min(left, redialAfter)
		}
		select {
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		case <-table.outdated:
		case <-time.After(left):
			x.failed = nil
		}
	}
}

// dialed holds a new connection for a transport, which finds it in the context of the request. A transport does not dial by itself, since
// a dial may end at another task.
type dialed chan io.ReadWriteCloser

type dialedKey struct{}

// take returns the connection to its first caller, and else nil. The channel may be nil.
func (d dialed) take() io.ReadWriteCloser {
	select {
	case c := <-d:
		return c
	default:
		return nil
	}
}

// errNoConnection says that a transport has no connection for a request.
var errNoConnection = dialError{errors.New("no connection to the task is free")}

type backendKey struct {
	Task
	h2c bool
}

// A backend is the pool of connections to one port of a task.
type backend struct {
	lb.Backend
	transport *http.Transport
	dial      func(context.Context) (io.ReadWriteCloser, error)

	mu    sync.Mutex
	conns map[*taskConn]bool
}

// A dialError says that nothing has reached the task.
type dialError struct{ error }

func newBackend(key backendKey, dial func(context.Context, Task) (io.ReadWriteCloser, error)) *backend {
	b := &backend{conns: map[*taskConn]bool{}}
	b.dial = func(ctx context.Context) (io.ReadWriteCloser, error) { return dial(ctx, key.Task) }
	b.transport = &http.Transport{
		MaxIdleConnsPerHost: 256, IdleConnTimeout: keepIdle, DisableCompression: true, ExpectContinueTimeout: time.Second,
		MaxResponseHeaderBytes: 1 << 20,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			fresh, _ := ctx.Value(dialedKey{}).(dialed)
			stream := fresh.take()
			if stream == nil {
				return nil, errNoConnection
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

package httpproxy

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/peer/network/balancer"
)

// keepIdle is how long a connection to a task waits for the next request. Servers wait two seconds at least, so none closes one just as
// a request is sent.
const keepIdle = time.Second

// A dialError says that nothing has reached the task.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

var (
	// errNoConnection says that a transport has no connection for a request.
	errNoConnection = dialError{errors.New("no connection to the task is free")}
	// errRefused says that the task has not processed the request, so that it can be sent again (RFC 9113, section 8.7).
	errRefused = errors.New("the task has refused the stream")
	// errStale says that a connection from the pool has ended. Nobody knows whether the task has read the request.
	errStale = errors.New("the task has closed a connection that it had kept alive")
	// errAbandoned says that a request has stopped waiting for a task on a silent node.
	errAbandoned = errors.New("the node of the task is silent")
)

// A backend is the pool of connections to one port of a task, or of an outside server.
type backend struct {
	balancer.Backend
	key      backendKey
	routes   int    // how many routes lead here; guarded by the mutex of the Proxy
	tag      string // in the cookies of sticky routes
	dial     func(context.Context) (io.ReadWriteCloser, error)
	pooled   *http.Transport
	unpooled *http.Transport // takes a new connection for each request; not for h2c
	reuse    reuse

	mu     sync.Mutex
	conns  map[*taskConn]bool
	reads  map[*trip]context.CancelFunc // the requests without an answer that can still be repeated
	streak errorStreak
}

func newBackend(key backendKey, dial func(context.Context, backendKey) (io.ReadWriteCloser, error)) *backend {
	b := &backend{key: key, tag: key.tag(), conns: map[*taskConn]bool{}, reads: map[*trip]context.CancelFunc{}}
	b.dial = func(ctx context.Context) (io.ReadWriteCloser, error) { return dial(ctx, key) }
	b.pooled = b.newTransport()
	b.unpooled = b.newTransport()
	b.unpooled.DisableKeepAlives = true
	if key.h2c {
		b.pooled.Protocols = new(http.Protocols)
		b.pooled.Protocols.SetUnencryptedHTTP2(true)
	}
	return b
}

func (b *backend) newTransport() *http.Transport {
	return &http.Transport{
		MaxIdleConnsPerHost: 256, IdleConnTimeout: keepIdle, DisableCompression: true, ExpectContinueTimeout: time.Second,
		MaxResponseHeaderBytes: 1 << 20, DialContext: b.adopt, Proxy: forbidRepeat,
	}
}

// adopt gives a transport the fresh connection of its request.
func (b *backend) adopt(ctx context.Context, _, _ string) (net.Conn, error) {
	stream := tripOf(ctx).fresh.take()
	if stream == nil {
		return nil, errNoConnection
	}
	c := &taskConn{streamConn: streamConn{stream}, of: b, closed: make(chan struct{})}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.conns[c] = true
	return c, nil
}

// disconnect closes all connections to the task, also those with requests.
func (b *backend) disconnect() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for c := range b.conns {
		go abort(c) // it may wait for a node that does not answer
	}
}

// abandonReads ends the calls of roundTripRead that are under way. Other requests go on, since the node may only have stalled.
func (b *backend) abandonReads() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, cancel := range b.reads {
		cancel()
	}
	clear(b.reads)
}

// roundTripRead is roundTrip for a request that can be repeated. It fails with errAbandoned after abandonReads.
func (b *backend) roundTripRead(r *http.Request, t *trip) (*http.Response, error) {
	ctx, cancel := context.WithCancel(r.Context()) // the body of the answer needs it, so it otherwise ends with its parent
	b.mu.Lock()
	b.reads[t] = cancel
	b.mu.Unlock()

	resp, err := b.roundTrip(r.WithContext(ctx), t)

	b.mu.Lock()
	_, isAwaited := b.reads[t]
	delete(b.reads, t)
	b.mu.Unlock()
	if isAwaited {
		return resp, err
	}

	if err == nil {
		_ = resp.Body.Close()
	}
	return nil, errAbandoned
}

// dialed holds a new connection for a transport, which finds it in the context of the request. A transport does not dial by itself, since
// a dial may end at another task.
type dialed chan io.ReadWriteCloser

// take returns the connection to its first caller, and else nil. The channel may be nil.
func (d dialed) take() io.ReadWriteCloser {
	select {
	case c := <-d:
		return c
	default:
		return nil
	}
}

// A trip is one sending of a request to one task.
type trip struct {
	body     io.ReadCloser // nil if the request has none
	fresh    dialed        // nil if no connection was dialed for it
	unpooled bool          // it must not risk a connection that the task has closed
	use      *balancer.Use

	trace  httptrace.ClientTrace
	conn   *taskConn   // with HTTP/1, once it has one
	reused bool        // conn has had a request before
	opened atomic.Bool // with HTTP/2: it has a stream
}

type tripKey struct{}

func tripOf(ctx context.Context) *trip { return ctx.Value(tripKey{}).(*trip) }

// forbidRepeat keeps a transport from sending a request again by itself, on each idle connection in turn. No setting does that, but the
// transport asks for a proxy before each try, and stops at an error.
func forbidRepeat(r *http.Request) (*url.URL, error) {
	switch t := tripOf(r.Context()); {
	case t.conn != nil:
		return nil, errStale
	case t.opened.Load():
		return nil, errRefused
	}
	return nil, nil
}

// roundTrip sends r to the task, with the body of t.
func (b *backend) roundTrip(r *http.Request, t *trip) (*http.Response, error) {
	if b.key.h2c {
		return b.roundTripHTTP2(r, t)
	}
	t.trace.GotConn = func(info httptrace.GotConnInfo) {
		t.use.Ask()
		t.conn = info.Conn.(*taskConn)
		t.reused = t.conn.requests.Add(1) > 1
		t.conn.wrote.Store(false)
	}
	t.trace.PutIdleConn = func(err error) { t.conn.kept.Store(err == nil) }
	transport := b.pooled
	if t.unpooled || !b.reuse.isSafe() {
		transport = b.unpooled
	}
	resp, err := transport.RoundTrip(t.request(r))
	switch {
	case !t.reused:
	case err == nil:
		b.reuse.noteAnswer()
	case !t.conn.wrote.Load():
		err = errNoConnection
	case t.conn.kept.Load():
		err = errStale
	}
	return resp, err
}

func (b *backend) roundTripHTTP2(r *http.Request, t *trip) (*http.Response, error) {
	t.trace.GotConn = func(httptrace.GotConnInfo) { t.use.Ask() }
	t.trace.WroteHeaders = func() { t.opened.Store(true) }
	r = t.request(r)
	r.GetBody = func() (io.ReadCloser, error) { // the transport asks only if the task has not processed the request
		if t.opened.Load() {
			return nil, errRefused
		}
		return nil, errNoConnection
	}
	return b.pooled.RoundTrip(r)
}

// request returns a shallow copy of r for t.
func (t *trip) request(r *http.Request) *http.Request {
	r = r.WithContext(httptrace.WithClientTrace(context.WithValue(r.Context(), tripKey{}, t), &t.trace))
	r.Body = t.body
	return r
}

// Package httpproxy serves the domains of the cluster on one node: it ends TLS, and passes each request to a task on any node.
//
//	p := httpproxy.New(config)
//	p.Set(table)          // whenever domains or tasks have changed
//	p.Serve(conn, secure) // for each connection to port 80 or 443
//	p.Shutdown(ctx)
//
// Each request goes to the ready task with the fewest open requests. Connections are pooled by task, so one that is no longer ready gets
// no request. While no task is ready, a request waits. After a failed dial it goes to another task. So it does if the task
// says that it has not processed it. Otherwise only a GET or HEAD without a body is repeated, once.
//
// Nothing is buffered, and neither the size nor the time of a request is limited. What a stranger can hold is: headers, handshakes,
// connections and requests are bounded, and so is the time for which nothing moves.
package httpproxy

import (
	"context"
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"golang.org/x/time/rate"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/fairlimit"
)

const (
	headerTime = 10 * time.Second // for the handshake, and for the header of a request
	idleTime   = 2 * time.Minute  // between two requests of a connection
	stallTime  = time.Minute      // for which a client may neither send the body of its request nor take the answer
	holdTime   = 10 * time.Second // for which a request waits for a ready task
	maxHeader  = 64 << 10         // bytes

	// handshakesPerCore is how many TLS handshakes begin each second, for each core. They take about a quarter of it.
	handshakesPerCore = 500
)

// Config says what a [Proxy] works with. All fields are needed.
type Config struct {
	// Dial connects to a port of a task on any node, in a few seconds at most.
	Dial func(ctx context.Context, t Task) (io.ReadWriteCloser, error)
	// Certificate returns the certificate of the site with that name, or nil if it has none.
	Certificate func(site string) *tls.Certificate
	// Challenge returns the answer to the ACME challenge at a path of the site. If ok is false, the request is one for the tasks.
	Challenge func(site, path string) (answer string, ok bool)
	// MaxConnections limits those of clients. Twice as many requests can be open. Beyond that, the client with the most loses.
	MaxConnections int
	// Log is told why requests have failed.
	Log logrus.FieldLogger
}

// A Task is a port of one attempt at a task.
type Task struct {
	Node    api.NodeID
	Attempt string // such as "web.0@2"
	Port    int
}

// A Proxy serves the domains on this node. It is safe for concurrent use.
type Proxy struct {
	cfg     Config
	ctx     context.Context // ends all connections
	stop    context.CancelFunc
	server  *http.Server
	tls     *tls.Config
	reverse *httputil.ReverseProxy
	accept  *listener
	start   sync.Once // of the server, which a node without domains does not need

	connections, requests *fairlimit.Limit
	handshakes            *rate.Limiter

	routing  atomic.Pointer[routing] // never nil
	closing  atomic.Bool             // each answer closes its connection
	upgraded sync.WaitGroup          // counts the connections that have switched protocols, which the server forgets

	mu       sync.Mutex // guards the maps below, and is held by Set
	backends map[backendKey]*backend
	counters map[string]*counter // by job
}

// New returns a Proxy without sites.
func New(cfg Config) *Proxy {
	perSecond := handshakesPerCore * runtime.GOMAXPROCS(0)
	p := &Proxy{
		cfg: cfg, accept: newListener(), connections: fairlimit.New(cfg.MaxConnections), requests: fairlimit.New(2 * cfg.MaxConnections),
		handshakes: rate.NewLimiter(rate.Limit(perSecond), perSecond/10), backends: map[backendKey]*backend{}, counters: map[string]*counter{},
	}
	p.ctx, p.stop = context.WithCancel(context.Background())
	p.routing.Store(&routing{outdated: make(chan struct{})})
	quiet := log.New(io.Discard, "", 0) // strangers must not fill the log
	p.tls = &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"}, GetCertificate: p.certificate}
	p.tls.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		hello.Conn.(*batchConn).http2 = slices.Contains(hello.SupportedProtos, "h2")
		ctx, cancel := context.WithTimeout(hello.Context(), headerTime/2)
		defer cancel()
		return nil, p.handshakes.Wait(ctx)
	}
	p.server = &http.Server{
		Handler: http.HandlerFunc(p.handle), TLSConfig: p.tls.Clone(), ErrorLog: quiet,
		ReadHeaderTimeout: headerTime, IdleTimeout: idleTime, MaxHeaderBytes: maxHeader, DisableGeneralOptionsHandler: true,
		HTTP2: &http.HTTP2Config{SendPingTimeout: stallTime}, ConnState: p.accept.noteState, Protocols: new(http.Protocols),
	}
	p.server.Protocols.SetHTTP1(true)
	p.server.Protocols.SetHTTP2(true)
	p.server.Protocols.SetUnencryptedHTTP2(true)
	p.reverse = &httputil.ReverseProxy{
		Rewrite: rewrite, Transport: dispatcher{p}, BufferPool: &buffers, ErrorLog: quiet, ErrorHandler: p.fail,
		ModifyResponse: p.beginAnswer,
	}
	return p
}

// Serve takes over the connection of a client, to the port for HTTPS if secure is set. It does not wait until that has ended.
func (p *Proxy) Serve(c net.Conn, secure bool) {
	ctx, end := p.connections.Begin(p.ctx, userOf(addressOf(c.RemoteAddr().String())))
	if ctx.Err() != nil {
		end()
		_ = c.Close()
		return
	}
	conn := newClientConn(ctx, c, end)
	c = conn
	if secure {
		c = tls.Server(newBatchConn(conn), p.tls)
	}
	p.start.Do(func() { go p.server.Serve(p.accept) }) //nolint:errcheck // it fails only because of Shutdown
	p.accept.hand(c)
}

// CloseAfterAnswers has each further answer tell its client to connect anew. Idle connections stay open, since a client may be about to
// use one.
func (p *Proxy) CloseAfterAnswers() { p.closing.Store(true) }

// announceClose makes an answer the last of its connection, after CloseAfterAnswers. With HTTP/2, the server sends GOAWAY for it.
func (p *Proxy) announceClose(w http.ResponseWriter) {
	if p.closing.Load() {
		w.Header().Set("Connection", "close")
	}
}

// Shutdown takes no more connections, and waits for the open requests and WebSockets until ctx ends. Then it closes all connections.
func (p *Proxy) Shutdown(ctx context.Context) {
	stop := context.AfterFunc(ctx, p.stop)
	defer stop()
	p.accept.awaitFirstRequests(ctx)
	if p.server.Shutdown(ctx) == nil {
		go func() {
			p.upgraded.Wait()
			p.stop()
		}()
		<-p.ctx.Done()
	}
	_ = p.accept.Close()
	p.stop()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.backends {
		b.disconnect()
	}
}

// certificate returns the certificate for the name that a client asks for. A trusted proxy that asks for none, as nginx does by default,
// gets that of the first site.
func (p *Proxy) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	table := p.routing.Load()
	if s := table.site(hello.ServerName); s != nil && !s.plain {
		return p.cfg.Certificate(s.name), nil
	}
	if hello.ServerName == "" && isIn(table.trusted, addressOf(hello.Conn.RemoteAddr().String())) {
		for _, name := range table.secure {
			if cert := p.cfg.Certificate(name); cert != nil {
				return cert, nil
			}
		}
	}
	return nil, nil // the client gets the alert unrecognized_name
}

// handle answers a request itself, or passes it to a task.
func (p *Proxy) handle(w http.ResponseWriter, r *http.Request) {
	p.announceClose(w)
	table := p.routing.Load()
	s := table.site(r.Host)
	switch {
	case s == nil || s.plain && r.TLS != nil:
		refuse(w, r, http.StatusNotFound, "no site has this name")
		return
	case !strings.HasPrefix(r.URL.Path, "/") || r.Method == http.MethodConnect:
		refuse(w, r, http.StatusBadRequest, "the request names no path")
		return
	}
	if answer, ok := p.cfg.Challenge(s.name, r.URL.Path); ok {
		limitBody(w, r)
		w.Header().Set("Content-Type", "text/plain")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		_, _ = io.WriteString(w, answer) // the client may have gone
		return
	}
	x := &exchange{client: clientOf(r, table.trusted), site: s.name, route: s.route(r.URL.Path), path: r.URL.Path, began: time.Now()}
	switch {
	case x.route != nil && x.route.redirect != "":
		redirect(w, r, x.client.https || !s.plain, x.route.redirect)
	case !s.plain && !x.client.https:
		redirect(w, r, true, hostName(r.Host))
	case x.route == nil:
		refuse(w, r, http.StatusNotFound, "no job has this path")
	default:
		p.forward(w, r, x)
	}
}

// forward passes a request to a task, and its answer back.
func (p *Proxy) forward(w http.ResponseWriter, r *http.Request, x *exchange) {
	ctx, end := p.requests.Begin(context.WithValue(r.Context(), exchangeKey{}, x), userOf(x.client.address))
	defer end()
	defer x.release()
	r = r.WithContext(ctx)
	if r.ContentLength != 0 {
		control := http.NewResponseController(w)
		_ = control.EnableFullDuplex() // HTTP/2 is so anyway
		x.body = &body{ReadCloser: r.Body, control: control, patient: x.route.h2c}
		r.Body = x.body
		defer x.body.finish()
	}
	defer func() {
		if x.upgraded {
			p.upgraded.Done()
		}
	}()
	w.Header().Del("Connection") // that of announceClose is only for a final answer
	x.writer = w
	p.reverse.ServeHTTP(w, r)
}

// refuse answers a request with an error. The text tells strangers nothing of the cluster.
func refuse(w http.ResponseWriter, r *http.Request, status int, why string) {
	limitBody(w, r)
	http.Error(w, why, status)
}

// redirect sends a client to the same path and query at a host. The method stays.
func redirect(w http.ResponseWriter, r *http.Request, https bool, host string) {
	limitBody(w, r)
	scheme := "http://"
	if https {
		scheme = "https://"
	}
	w.Header().Set("Location", scheme+host+r.URL.RequestURI())
	w.WriteHeader(http.StatusPermanentRedirect)
}

// limitBody bounds the time for which the server waits for a body that nobody needs.
func limitBody(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength != 0 {
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(headerTime)) // it fails only if the client has gone
	}
}

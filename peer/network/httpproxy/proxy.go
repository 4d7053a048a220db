// Package httpproxy serves the domains of the cluster on one node: it ends TLS, and passes each request to a task on any node.
//
//	p := httpproxy.New(config)
//	p.Set(table)          // whenever domains or tasks have changed
//	p.Serve(conn, secure) // for each connection to port 80 or 443
//	p.Shutdown(ctx)
//
// Each request goes to the ready task with the fewest open requests. Connections are pooled by task, so one that is no longer ready gets
// no request. While no task is ready, a request waits. After a failed dial it goes to another task. So it does if the task
// says that it has not processed it. Otherwise only a GET or HEAD without a body is repeated, once. During an update, such a
// request also goes to the other version after a 404, see assets.go.
//
// A route can have [Guards], which a request passes before any task sees it. They fail closed. On a site with a guard, a path is refused if
// a task might read it as that of another route, see spelling.go. Headers that only a guard may set are deleted, see forged.go.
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
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"golang.org/x/time/rate"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/fairlimit"
	"github.com/exitae337/orchestergo/peer/network/htpasswd"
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

// Config says what a [Proxy] works with. All fields but Observe are needed.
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
	// Observe is told of each request when it has ended, with r as the client has sent it. It must not block.
	Observe func(r *http.Request, o Outcome)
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
	passwords             *htpasswd.Checker
	private               privateClients

	routing  atomic.Pointer[routing] // never nil
	closing  atomic.Bool             // each answer closes its connection
	upgraded sync.WaitGroup          // counts the connections that have switched protocols, which the server forgets

	mu         sync.Mutex // guards the maps below, and is held by Set
	backends   map[backendKey]*backend
	released   map[*backend]bool          // the backends that have lost a route, until they are closed
	counters   map[string]*counter        // by job
	sites      map[string]Site            // as they were given to Set
	sitesOfJob map[string]map[string]bool // the names of the sites at which each job has a route
	links      map[api.NodeID]int         // the last Table.Links
}

// New returns a Proxy without sites.
func New(cfg Config) *Proxy {
	perSecond := handshakesPerCore * runtime.GOMAXPROCS(0)
	p := &Proxy{
		cfg: cfg, accept: newListener(), connections: fairlimit.New(cfg.MaxConnections), requests: fairlimit.New(2 * cfg.MaxConnections),
		handshakes: rate.NewLimiter(rate.Limit(perSecond), perSecond/10), backends: map[backendKey]*backend{}, counters: map[string]*counter{},
		passwords: htpasswd.NewChecker(), released: map[*backend]bool{}, sites: map[string]Site{}, sitesOfJob: map[string]map[string]bool{},
	}
	p.private.addresses = net.InterfaceAddrs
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
		for name, s := range table.sites.All() {
			if s.plain {
				continue
			}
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
	x := &exchange{client: clientOf(r, table.trusted), site: table.site(r.Host), path: r.URL.Path, writer: w, began: time.Now()}
	defer p.finish(r, x)
	switch {
	case x.site == nil || x.site.plain && r.TLS != nil:
		x.refuse(r, http.StatusNotFound, "no site has this name")
		return
	case !strings.HasPrefix(r.URL.Path, "/") || r.Method == http.MethodConnect:
		x.refuse(r, http.StatusBadRequest, "the request names no path")
		return
	}
	if answer, ok := p.cfg.Challenge(x.site.name, r.URL.Path); ok {
		x.reply(r, http.StatusOK, "text/plain", answer)
		return
	}
	x.route = x.site.route(r.URL.Path)
	switch {
	case x.route != nil && x.route.redirects() && !x.route.Guards.exist():
		if p.admit(r, x) {
			x.redirect(r, x.redirectTarget(r))
		}
	case !x.site.plain && !x.client.https && !x.route.takesChallenge(r):
		x.redirect(r, "https://"+hostName(r.Host)+r.URL.RequestURI())
	case x.route == nil:
		x.refuse(r, http.StatusNotFound, "no job has this path")
	default:
		p.serveRoute(r, x)
	}
}

// challengePath matches the path of an ACME HTTP-01 challenge.
var challengePath = regexp.MustCompile(`^/\.well-known/acme-challenge/[\w-]+$`)

// takesChallenge reports whether req is an ACME challenge that the tasks of r get over plain HTTP. A guarded route takes none, since it
// would ask for a password without TLS. The route may be nil.
func (r *route) takesChallenge(req *http.Request) bool {
	return r != nil && !r.Guards.exist() && req.Method == http.MethodGet && challengePath.MatchString(req.URL.Path)
}

// serveRoute answers a request that has a route.
func (p *Proxy) serveRoute(r *http.Request, x *exchange) {
	ctx, end := p.requests.Begin(context.WithValue(r.Context(), exchangeKey{}, x), userOf(x.client.address))
	defer end()
	r = r.WithContext(ctx)
	switch {
	case x.route.nearGuard && hasMalformedPort(r.Host):
		x.refuse(r, http.StatusBadRequest, "the host is malformed")
	case x.route.nearGuard && x.site.isAmbiguous(r.URL, x.route), x.route.mayLeaveTarget(r.URL):
		x.refuse(r, http.StatusBadRequest, "the path is ambiguous")
	case x.route.To != nil && isLooping(r):
		x.refuse(r, http.StatusLoopDetected, "the site leads to itself")
	case !p.admit(r, x):
	case x.route.redirects():
		x.redirect(r, x.redirectTarget(r))
	default:
		p.forward(r, x)
	}
}

// forward passes a request to a task, and its answer back.
func (p *Proxy) forward(r *http.Request, x *exchange) {
	defer x.release()
	if r.ContentLength != 0 {
		control := http.NewResponseController(x.writer)
		_ = control.EnableFullDuplex() // HTTP/2 is so anyway
		x.body = &body{ReadCloser: r.Body, control: control, patient: x.route.H2C}
		r.Body = x.body
		defer x.body.finish()
	}
	if x.route.Sticky {
		x.readSticky(r)
	}
	x.writer.Header().Del("Connection") // that of announceClose is only for a final answer
	p.reverse.ServeHTTP(x.writer, r)
}

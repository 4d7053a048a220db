package rest

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"path"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/dashboard"
)

// These limit how long a client can take, so that none holds a connection for ever. Logs have no limit: a client can read them as
// slowly as it likes.
const (
	headerTimeout = 10 * time.Second // to send the header of a request
	bodyTimeout   = 30 * time.Second // to send the body
	writeTimeout  = time.Minute      // to read a response
	idleTimeout   = 2 * time.Minute  // until the next request
)

// Config configures a Server. Service, View and Log are required.
type Config struct {
	Service api.Service
	View    func() api.View // called for each request, so it must not block
	// Revision returns the revision of a job and its tasks, which changes whenever they do. For "",
	// it returns that of all jobs, tasks and nodes. If the revision is still the known one, it
	// waits for the next one, or until ctx ends. The server calls it before it reads what the
	// revision is about. If it is nil, responses have no revision, and clients cannot wait for
	// changes.
	Revision func(ctx context.Context, job, known string) string
	Token    string // the token of admins. Unless it is empty, all paths except /healthz need it or one of Tokens
	// TrustSockets says that requests over a Unix socket need no token, since the mode of the socket decides who can send them.
	TrustSockets bool
	// Tokens returns the token that has this value and works now. The server calls it for each request with such a token,
	// and once a second while one is answered, so it must not block. If it is nil, there are none.
	Tokens func(value string) (api.Token, bool)
	// TLS says that clients can use https:// with the same address. Those that send a token without it get a warning.
	TLS bool
	// SessionKey seals the sessions of browsers, and keys the hashes of jobs for those who are not admins. All nodes of a
	// cluster have the same, which nobody else knows. If it is empty, there are no sessions, and each Server has a key of its
	// own for the hashes.
	SessionKey string
	Key        []byte   // a secret of this node; clients can make the node prove that it has it. May be nil
	Hosts      []string // names and addresses in the header Host that the server answers to, besides loopback; ports are ignored
	// Metrics answers /metrics in the text format of Prometheus. If it is nil, the page is empty.
	Metrics http.Handler
	// Observe is called after each request, with the path of its route, or "none" if there is no
	// such path. It may be nil.
	Observe func(route, method string, status int, took time.Duration)
	// Debug answers paths below /debug/pprof/. If it is nil, they do not exist.
	Debug http.Handler
	// RollBack runs the command orch rollback, and returns its exit code. If it is nil, the routes for rollbacks are not supported.
	RollBack func(context.Context, Rollback) int
	// MaxStreams is how many streams of logs and events can be open at once. 0 means 4096.
	MaxStreams int64
	Log        logrus.FieldLogger // gets errors and, at debug level, all requests
}

// Server answers HTTP requests with an api.Service. It is an http.Handler, safe
// for concurrent use.
type Server struct {
	cfg        Config
	hosts      map[string]bool
	routes     []route
	mux        *http.ServeMux
	page       *dashboard.Page
	codes      codes
	hashKey    string          // keys the hashes of jobs in responses; see keyer
	open       atomic.Int64    // how many streams are open
	warned     atomic.Int64    // when the log last had a warning about plain HTTP, in Unix seconds
	streams    context.Context // ends when the server shuts down, and with it all streams and waits
	endStreams context.CancelFunc
}

// NewServer returns a Server. It does not listen by itself.
func NewServer(cfg Config) *Server {
	s := &Server{cfg: cfg, hosts: map[string]bool{}, routes: routes(), mux: http.NewServeMux()}
	s.cfg.MaxStreams = cmp.Or(cfg.MaxStreams, maxStreams)
	s.hashKey = cmp.Or(cfg.SessionKey, rand.Text())
	s.streams, s.endStreams = context.WithCancel(context.Background())
	s.page = dashboard.New(cfg.Service, s.revision())
	for _, h := range cfg.Hosts {
		s.hosts[hostName(h)] = true
	}
	paths := map[string][]route{}
	for _, rt := range s.routes {
		paths[rt.path] = append(paths[rt.path], rt)
	}
	for p, methods := range paths {
		s.mux.Handle(p, s.dispatch(methods))
	}
	s.mux.Handle("/", s.dispatch(nil))
	return s
}

// revision returns a function that returns the revision of everything, or nil if the server has none.
func (s *Server) revision() func(context.Context) string {
	if s.cfg.Revision == nil {
		return nil
	}
	return func(ctx context.Context) string { return s.cfg.Revision(ctx, "", "") }
}

// HTTP returns an http.Server that answers with s. See [Front.HTTP].
func (s *Server) HTTP() *http.Server {
	f := NewFront(s.cfg.Log)
	f.Set(s)
	return f.HTTP()
}

// ServeHTTP answers one request. If a handler panics, the status is 500.
func (s *Server) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	w, start := &response{ResponseWriter: rw}, time.Now()
	entry := s.cfg.Log.WithFields(logrus.Fields{"method": r.Method, "path": r.URL.Path, "from": r.RemoteAddr})
	defer func() {
		v := recover()
		if err, ok := v.(error); ok && errors.Is(err, http.ErrAbortHandler) {
			panic(v)
		}
		if v != nil {
			entry.WithFields(logrus.Fields{"panic": v, "stack": string(debug.Stack())}).Error("a request caused a panic")
			s.refuse(w, r, api.Errorf(api.Internal, "internal error; see the node's log for details"))
		}
		s.observe(w, r, time.Since(start))
		level := logrus.DebugLevel
		if w.who.Name != "" && !isRead(r.Method) {
			level = logrus.InfoLevel // the log says who has changed what
		}
		entry.WithFields(logrus.Fields{"status": w.status, "took": time.Since(start)}).Log(level, "request answered")
	}()
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	// if a browser shows a response as a page, it runs nothing
	w.Header().Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	who, err := s.authenticate(w, r)
	if err != nil { // a refused client may be anybody, so it does not learn the name of the node
		if api.CodeOf(err) == api.Unauthorized && isPage(r) && r.Header.Get(dashboard.HeaderPart) == "" {
			w.Header().Del("WWW-Authenticate")
			dashboard.SignIn(w, r) // has nothing of the cluster in it
			return
		}
		s.refuse(w, r, err)
		return
	}
	w.who, w.keyer = who.Token, keyer{who.Token, s.hashKey}
	s.warnPlain(w, r, who)
	if who.Name != "" {
		entry = entry.WithField("token", who.Name)
	}
	ctx, end := s.whileValid(r, who)
	defer end()
	r = r.WithContext(ctx)
	view := api.View{}
	if who.Role != "" {
		view = s.cfg.View()
	}
	setView(w.Header(), view)
	if s.cfg.Debug != nil && strings.HasPrefix(r.URL.Path, pathDebug) && who.Role == api.AdminRole {
		w.route = pathDebug
		_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // a profile can take longer than writeTimeout
		s.cfg.Debug.ServeHTTP(w, r)
		return
	}
	if isPage(r) {
		w.route = getIndex.path
		s.page.Serve(w, r)
		return
	}
	if p := r.URL.EscapedPath(); p != path.Clean(p) || p == "*" { // the mux would answer with a redirect, or without a problem
		s.refuse(w, r, noSuchPath(r))
		return
	}
	s.mux.ServeHTTP(w, r)
}

// dispatch returns a handler for the routes of one path.
func (s *Server) dispatch(methods []route) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := s.serve(methods, w, r); err != nil {
			s.refuse(w.(*response), r, err)
		}
	}
}

// serve answers a request with the route of its method.
func (s *Server) serve(methods []route, w http.ResponseWriter, r *http.Request) error {
	if len(methods) == 0 {
		return noSuchPath(r)
	}
	var allow []string
	for _, rt := range methods {
		serves := []string{rt.method}
		if rt.method == http.MethodGet {
			serves = append(serves, http.MethodHead)
		}
		w.(*response).route = rt.path
		if slices.Contains(serves, r.Method) {
			if err := s.permit(rt, r); err != nil {
				return err
			}
			if err := checkRequest(r, rt.queryNames()); err != nil {
				return err
			}
			if err := checkAccept(r, rt.mediaTypes()); err != nil {
				return err
			}
			if slices.Contains(rt.queryNames(), "wait") {
				return s.watch(rt, w, r)
			}
			return rt.handle(s, w, r)
		}
		allow = append(allow, serves...)
	}
	list := strings.Join(allow, ", ")
	w.Header().Set("Allow", list)
	return api.Errorf(api.WrongMethod, "%.200s does not support the method %.20q, only %s", r.URL.Path, r.Method, list)
}

// checkRequest refuses conditions and parameters that the route would ignore.
func checkRequest(r *http.Request, known []string) error {
	if !isRead(r.Method) && !strings.HasPrefix(r.URL.Path, pathJobs) && r.Header.Get("If-Match") != "" {
		return api.Errorf(api.NotSupported, "If-Match is only supported for requests that change jobs")
	}
	return checkQuery(r.URL.RawQuery, known)
}

// refuse answers with err. If the response has begun already, it closes the connection, so that the
// client sees that the response is not complete.
func (s *Server) refuse(w *response, r *http.Request, err error) {
	if w.status != 0 {
		s.cfg.Log.WithFields(logrus.Fields{"path": r.URL.Path, logrus.ErrorKey: err}).Debug(
			"closed the connection before the response was complete")
		panic(http.ErrAbortHandler)
	}
	drain(w, r)
	if e := asError(err); isPage(r) {
		dashboard.Refuse(w, r, Status(e.Code), e)
		return
	}
	writeProblem(w, r, err)
}

// isPage reports whether a browser asks for the dashboard.
func isPage(r *http.Request) bool {
	return r.URL.Path == "/" && isRead(r.Method) && acceptsByName(r, "text/html")
}

// noSuchPath returns the error for a path that does not exist.
func noSuchPath(r *http.Request) *api.Error {
	return api.Errorf(api.NotFound, "path %.200q not found", r.URL.Path).WithHint("to list the paths, use GET /")
}

// pathDebug is where Config.Debug answers.
const pathDebug = "/debug/pprof/"

// methods are the methods that Config.Observe gets. All others become "other", since clients can
// make them up.
var methods = []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete}

// observe calls Config.Observe. It passes on no text that comes from the client.
func (s *Server) observe(w *response, r *http.Request, took time.Duration) {
	if s.cfg.Observe == nil {
		return
	}
	method := "other"
	if slices.Contains(methods, r.Method) {
		method = r.Method
	}
	s.cfg.Observe(strings.TrimSuffix(cmp.Or(w.route, "none"), "{$}"), method, w.status, took)
}

package rest

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"

	"github.com/exitae337/orchestergo/api"
)

// An insideAPI serves the API to an in-process client that acts on behalf of a caller. It opens no socket and requires no token.
type insideAPI struct {
	server *http.Server
	conns  chan net.Conn
	open   context.Context // cancelled when the listener is closed
	end    context.CancelFunc

	mu       sync.Mutex
	warnings []api.Warning // of all responses so far, each once
}

// insideKey is the context key for the caller of an insideAPI request.
type insideKey struct{}

// serveInside returns an insideAPI that uses the given caller's permissions while they remain valid. It must be closed after use.
func (s *Server) serveInside(who caller) *insideAPI {
	who.known = true
	in := &insideAPI{conns: make(chan net.Conn)}
	in.open, in.end = context.WithCancel(context.Background())
	in.server = &http.Server{
		Handler:           in.collectingWarnings(s),
		ReadHeaderTimeout: headerTimeout,
		BaseContext:       func(net.Listener) context.Context { return context.WithValue(in.open, insideKey{}, who) },
	}
	go func() { _ = in.server.Serve(in) }() // it fails only when it is closed
	return in
}

// collectingWarnings returns a handler that adds the warnings of the responses to in.warnings.
func (in *insideAPI) collectingWarnings(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The commands send partial jobs with this parameter. For the dry run of a whole job, they call planJob.
		if !r.URL.Query().Has(dryRunParam.name) {
			w = warningCollector{ResponseWriter: w, in: in}
		}
		next.ServeHTTP(w, r)
	})
}

// A warningCollector records the warnings of a response before the client can see it.
type warningCollector struct {
	http.ResponseWriter
	in *insideAPI
}

func (c warningCollector) WriteHeader(status int) {
	c.in.mu.Lock()
	for _, warning := range getWarnings(c.Header(), nil) {
		if !slices.Contains(c.in.warnings, warning) {
			c.in.warnings = append(c.in.warnings, warning)
		}
	}
	c.in.mu.Unlock()

	c.ResponseWriter.WriteHeader(status)
}

// Unwrap is for http.ResponseController.
func (c warningCollector) Unwrap() http.ResponseWriter { return c.ResponseWriter }

// collected returns the warnings of all responses so far.
func (in *insideAPI) collected() []api.Warning {
	in.mu.Lock()
	defer in.mu.Unlock()
	return slices.Clone(in.warnings)
}

// dial is a DialFunc.
func (in *insideAPI) dial(ctx context.Context) (net.Conn, error) {
	client, server := net.Pipe()
	select {
	case in.conns <- server:
		return client, nil
	case <-in.open.Done():
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// close closes the listener and all connections.
func (in *insideAPI) close() {
	in.end()
	_ = in.server.Close() // pipes close without errors
}

// Accept implements net.Listener.
func (in *insideAPI) Accept() (net.Conn, error) {
	select {
	case conn := <-in.conns:
		return conn, nil
	case <-in.open.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (in *insideAPI) Close() error {
	in.end()
	return nil
}

// Addr implements net.Listener.
func (in *insideAPI) Addr() net.Addr { return &net.UnixAddr{Net: "pipe", Name: "inside"} }

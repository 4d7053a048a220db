package rest

import (
	"log"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
)

// Front is an http.Handler that forwards requests to a [Server]. The Server can be replaced at run time.
type Front struct {
	now atomic.Pointer[Server] // nil if there is none
	log logrus.FieldLogger
}

// NewFront returns a Front without a Server.
func NewFront(log logrus.FieldLogger) *Front { return &Front{log: log} }

// Set directs new requests to s. If s is nil, they fail with NotReady. Set closes the previous Server's streams, but lets its other
// requests finish.
func (f *Front) Set(s *Server) {
	if old := f.now.Swap(s); old != nil && old != s {
		old.endStreams()
	}
}

// ServeHTTP implements http.Handler.
func (f *Front) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s := f.now.Load()
	if s == nil {
		e := api.Errorf(api.NotReady, "this node is starting, stopping or changing its cluster")
		e.RetryAfter = time.Second
		writeProblem(w, r, e)
		return
	}
	s.ServeHTTP(w, r)
}

// HTTP returns an http.Server for f, with timeouts for slow clients. Its Shutdown method closes streams and waits for all other requests.
// To cancel those requests too, set BaseContext.
func (f *Front) HTTP() *http.Server {
	h := &http.Server{
		Handler:           f,
		ReadHeaderTimeout: headerTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    64 << 10,
		ErrorLog:          log.New(httpLog{f.log}, "", 0),
	}
	h.RegisterOnShutdown(func() { f.Set(nil) })
	return h
}

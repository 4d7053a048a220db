package rest

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"
)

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

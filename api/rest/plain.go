package rest

import (
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"
)

// headerPlain is the response header that warns a remote client that sent its token over plain HTTP. It is set only if the server also
// supports TLS.
const headerPlain = "Orch-Warning"

const plainWarning = "the token was sent over plain HTTP and can be intercepted: use https:// with the same address"

// warnEvery is the minimum interval between log warnings about plain HTTP.
const warnEvery = time.Hour

// shouldUseTLS reports whether r came from another host over plain HTTP, although the server supports HTTPS. It relies on
// X-Forwarded-Proto to detect a proxy that terminates TLS.
func (s *Server) shouldUseTLS(r *http.Request) bool {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	remote := err == nil && !from.Addr().Unmap().IsLoopback()
	encrypted := r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https"
	return s.cfg.TLS && remote && !encrypted
}

// warnPlain warns the client if the token in r could have been intercepted, and logs a rate-limited warning.
func (s *Server) warnPlain(w http.ResponseWriter, r *http.Request, who caller) {
	if !who.known || !s.shouldUseTLS(r) {
		return
	}
	w.Header().Set(headerPlain, plainWarning)
	now := time.Now().Unix()
	if last := s.warned.Load(); now-last >= int64(warnEvery/time.Second) && s.warned.CompareAndSwap(last, now) {
		s.cfg.Log.WithField("from", r.RemoteAddr).Warn(
			"an API token was sent over plain HTTP and can be intercepted: clients should use https://")
	}
}

// PlainWarning returns the node's warning if the most recent request sent the token over plain HTTP, or "" if there is no warning. The text
// is prefixed with the host that the client connected to.
func (c *Client) PlainWarning() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := c.endpoints[c.at]
	host, _, _ := net.SplitHostPort(strings.TrimPrefix(at.base, "http://"))
	if c.plain == "" || at.secure {
		return ""
	}
	return host + ": " + c.plain
}

package rest

import (
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"
)

// headerPlain is in the response to a request whose token came over plain HTTP from another machine, if the server also
// answers TLS. Its value says what to do.
const headerPlain = "Orch-Warning"

const plainWarning = "the token was sent over plain HTTP and can be intercepted: use https:// with the same address"

// warnEvery is how often the log of a node says that tokens come over plain HTTP.
const warnEvery = time.Hour

// warnPlain warns the client, and now and then the log, if others can read the token in r. A proxy in front of the node
// says in X-Forwarded-Proto that it has got the request over TLS.
func (s *Server) warnPlain(w http.ResponseWriter, r *http.Request, who caller) {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	remote := err == nil && !from.Addr().Unmap().IsLoopback()
	encrypted := r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https"
	if !s.cfg.TLS || !who.known || !remote || encrypted {
		return
	}
	w.Header().Set(headerPlain, plainWarning)
	now := time.Now().Unix()
	if last := s.warned.Load(); now-last >= int64(warnEvery/time.Second) && s.warned.CompareAndSwap(last, now) {
		s.cfg.Log.WithField("from", r.RemoteAddr).Warn(
			"an API token was sent over plain HTTP and can be intercepted: clients should use https://")
	}
}

// PlainWarning returns the warning of the node that answered last that the token came over plain HTTP, or "" if there is none. It
// begins with the host that the client has used.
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

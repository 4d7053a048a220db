package rest

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// authenticate identifies the caller of a request. If the server requires a token, it rejects requests without a valid one.
//
// It also rejects requests that may come from another site's web page. The Origin header reveals a cross-origin request. With DNS rebinding
// the origin matches, but the Host header contains the attacker's domain.
//
// Such a page has no token, so a request with a valid token may have any Host and Origin. This allows a reverse proxy with its own host
// name.
func (s *Server) authenticate(r *http.Request) (who caller, err error) {
	who = s.callerOf(r)
	if who.Role == "" && !isPublic(r) {
		if isLocal(r) && bearer(r) == "" {
			return who, api.Errorf(api.Unauthorized,
				"the API token is missing, and only root, the agent's user and Docker's group need none").WithHint(LocalUserHint)
		}

		hint := "send the header Authorization: Bearer TOKEN; to print the token, run on a node: orch token --api"
		if s.shouldUseTLS(r) {
			hint = "use https:// with the same address, because plain HTTP exposes the token. Then " + hint
		}
		return who, api.Errorf(api.Unauthorized, "the API token is missing, invalid, removed or expired").WithHint("%s", hint)
	}
	if !who.known && !overUnix(r) && !s.servedHost(r.Host) {
		return who, api.Errorf(api.WrongHost, "host %.80q is not allowed by this API", r.Host).
			WithHint("use localhost, 127.0.0.1 or the address that the node was started with")
	}
	if !who.known && !sameOrigin(r) {
		return who, api.Errorf(api.Forbidden, "cross-origin requests are not allowed").
			WithHint("to open the dashboard behind a proxy, run: orch ui --url URL")
	}
	return who, nil
}

// isPublic reports whether r needs no role. Readiness is public only on the node, because its errors describe the cluster.
func isPublic(r *http.Request) bool {
	return r.URL.Path == pathHealth || r.URL.Path == pathReady && isLocal(r)
}

// isLocal reports whether r arrived at an address that other hosts cannot reach.
func isLocal(r *http.Request) bool { return overUnix(r) || overLoopback(r) }

// overUnix reports whether r arrived on a Unix socket. Web pages cannot reach such a socket, and its clients send an arbitrary Host.
func overUnix(r *http.Request) bool {
	addr, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return ok && addr.Network() == "unix"
}

// servedHost reports whether host is a loopback address, "localhost" or one of Config.Hosts. Other names are rejected even if they resolve
// to loopback, because anyone can register such a name.
func (s *Server) servedHost(host string) bool {
	name := hostName(host)
	if name == "localhost" || s.hosts[name] {
		return true
	}
	addr, err := netip.ParseAddr(name)
	return err == nil && addr.Unmap().IsLoopback()
}

// hostName returns the host of "host", "host:port" or "[v6]:port", in lower case.
func hostName(s string) string {
	if host, _, err := net.SplitHostPort(s); err == nil {
		s = host
	}
	if v6, ok := strings.CutPrefix(s, "["); ok && strings.HasSuffix(v6, "]") {
		s = strings.TrimSuffix(v6, "]")
	}
	return strings.ToLower(strings.TrimSuffix(s, "."))
}

// sameOrigin reports whether r comes from a page that this API serves, or from a client that is not a web page. Another port on this host
// is a different origin, because it may belong to another user.
func sameOrigin(r *http.Request) bool {
	if origin := r.Header.Get("Origin"); origin != "" {
		u, err := url.Parse(origin)
		return err == nil && u.Host != "" && strings.EqualFold(u.Host, r.Host)
	}
	if isRead(r.Method) && r.Header.Get("Upgrade") == "" { // a WebSocket handshake is a GET, but can have side effects
		return true
	}
	site := r.Header.Get("Sec-Fetch-Site")
	return site == "" || site == "none" || site == "same-origin"
}

func isRead(method string) bool { return method == http.MethodGet || method == http.MethodHead }

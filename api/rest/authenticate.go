package rest

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// authenticate returns who sent a request. It refuses those without a token that works, if the server needs one, and those that may
// come from a web page of another site. Such requests have the site as Origin. If the owner of the site lets its name point to this
// machine, they come from the same origin, but then that name is the Host.  A request with a token cannot come from such a page. It can
// have any Host and Origin, since a proxy in front of the node has a name of its own.
func (s *Server) authenticate(w http.ResponseWriter, r *http.Request) (who caller, err error) {
	who = s.callerOf(r)
	if who.Role == "" && r.URL.Path != pathHealth {
		w.Header().Set("WWW-Authenticate", "Bearer")
		return who, api.Errorf(api.Unauthorized,
			"the API token is missing, invalid, removed or expired").
			WithHint("send the header Authorization: Bearer TOKEN; to print the token, run on a node: orch token --api")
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

// overUnix reports whether r came through a Unix socket. Web pages cannot reach it, and clients
// have to make up a Host.
func overUnix(r *http.Request) bool {
	addr, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return ok && addr.Network() == "unix"
}

// servedHost reports whether a Host header has a loopback address, "localhost" or a host of the
// configuration. Other names are refused even if they resolve to loopback, since anybody can set up
// such a name.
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

// sameOrigin reports whether r comes from a page of this API or from no web page at all. A page on
// another port of this machine is another origin, since it may belong to somebody else.
func sameOrigin(r *http.Request) bool {
	if origin := r.Header.Get("Origin"); origin != "" {
		u, err := url.Parse(origin)
		return err == nil && u.Host != "" && strings.EqualFold(u.Host, r.Host)
	}
	if isRead(r.Method) && r.Header.Get("Upgrade") == "" { // a WebSocket begins with a GET, and can change things
		return true
	}
	site := r.Header.Get("Sec-Fetch-Site")
	return site == "" || site == "none" || site == "same-origin"
}

func isRead(method string) bool { return method == http.MethodGet || method == http.MethodHead }

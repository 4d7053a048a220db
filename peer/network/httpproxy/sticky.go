package httpproxy

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
)

// tag returns a short text for a name, which does not show that name to clients. It is the same on all nodes.
func tag(name string) string {
	sum := sha256.Sum256([]byte(name))
	return hex.EncodeToString(sum[:8])
}

// stickyCookie returns the name of the cookie for a job. Several jobs can share a site.
func stickyCookie(job string) string { return "orch_" + tag(job) }

// tag returns the value of the cookie that leads to t.
func (t Task) tag() string { return tag(string(t.Node) + " " + t.Attempt) }

// readSticky notes the task that the cookie of r names.
func (x *exchange) readSticky(r *http.Request) {
	if c, err := r.Cookie(x.route.cookie); err == nil {
		x.stuckTo = c.Value
	}
}

// candidates returns the one of backends that the client's cookie names, or else all. The balancer has no say in the first case: it would
// take a task with a few long polls for one that hangs, and the client would lose its session.
func (x *exchange) candidates(backends []*backend) []*backend {
	if x.stuckTo == "" {
		return backends
	}
	if at := slices.IndexFunc(backends, func(b *backend) bool { return b.tag == x.stuckTo }); at >= 0 {
		return backends[at : at+1]
	}
	return backends
}

// stick gives the client a cookie for the task that has answered, unless it has that.
func (x *exchange) stick() {
	if value := x.lastTask.tag(); value != x.stuckTo {
		c := http.Cookie{
			Name: x.route.cookie, Value: value, Path: "/", HttpOnly: true, Secure: x.client.https, SameSite: http.SameSiteLaxMode,
		}
		x.cookies = append(x.cookies, c.String())
	}
}

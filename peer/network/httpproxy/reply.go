package httpproxy

import (
	"cmp"
	_ "embed"
	"io"
	"net/http"
	"strings"
	"time"
)

// retryAfter is after how many seconds a client should ask again while a site is unavailable.
const retryAfter = "10"

//go:embed unavailable.html
var unavailablePage string

// reply answers a request in place of a task.
func (x *exchange) reply(r *http.Request, status int, contentType, body string) {
	x.outcome.Status = status
	h := x.writer.Header()
	if body != "" {
		h.Set("Content-Type", contentType)
		h.Set("X-Content-Type-Options", "nosniff")
	}
	if x.route != nil {
		x.addHeaders(h)
	}
	if status >= http.StatusBadRequest || status == http.StatusFound { // whatever the route says of the answers of its tasks
		h.Set("Cache-Control", "no-store")
	}
	if x.body == nil {
		limitBody(x.writer, r)
	}
	x.writer.WriteHeader(status)
	_, _ = io.WriteString(x.writer, body) // the client may have gone
}

// refuse answers a request with an error. The text tells strangers nothing of the cluster.
func (x *exchange) refuse(r *http.Request, status int, why string) {
	x.outcome.Reason = why
	if status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests {
		x.writer.Header().Set("Retry-After", retryAfter)
	}
	if status == http.StatusServiceUnavailable && strings.Contains(r.Header.Get("Accept"), "text/html") {
		x.reply(r, status, "text/html; charset=utf-8", unavailablePage)
		return
	}
	x.reply(r, status, "text/plain; charset=utf-8", why+"\n")
}

// redirect sends a client to a URL for good. The method stays.
func (x *exchange) redirect(r *http.Request, location string) {
	x.writer.Header().Set("Location", location)
	x.reply(r, http.StatusPermanentRedirect, "", "")
}

// redirectTarget returns the URL to which a route that redirects sends r.
func (x *exchange) redirectTarget(r *http.Request) string {
	uri := r.URL.RequestURI()
	if to := x.route.RedirectPath; to != "" {
		_, rest := cutRaw(rawPath(r.URL), len(x.route.Path))
		if rest != "" {
			to = strings.TrimSuffix(to, "/")
		}
		uri = withQuery(escapeRest(to)+rest, r.URL)
	}
	if !x.site.plain && !x.client.https { // a port in the request is one for HTTP
		return "https://" + cmp.Or(x.route.Redirect, hostName(r.Host)) + uri
	}
	return x.client.scheme() + "://" + cmp.Or(x.route.Redirect, canonicalHost(r.Host)) + uri
}

// limitBody bounds the time for which the server waits for a body that nobody needs.
func limitBody(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength != 0 {
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(headerTime)) // it fails only if the client has gone
	}
}

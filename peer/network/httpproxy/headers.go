package httpproxy

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
)

// isAboutClient reports whether servers may take a header for the word of a proxy, in any spelling; see looseKey.
func isAboutClient(key string) bool {
	if key == "" || !strings.ContainsRune("XxFfPp", rune(key[0])) {
		return false
	}
	key = looseKey(key)
	return strings.HasPrefix(key, "x-forwarded") || key == "x-real-ip" || key == "forwarded" || key == "proxy"
}

// rewrite makes the request for a task: that of the client, with headers about the client that it cannot forge.
func rewrite(r *httputil.ProxyRequest) {
	x := exchangeOf(r.In)
	header := r.Out.Header
	r.Out.URL.Scheme, r.Out.URL.Host = "http", "task"
	r.Out.URL.RawQuery = r.In.URL.RawQuery // the proxy has dropped the parameters with a semicolon
	if raw := r.In.URL.RawPath; raw != "" && raw != r.In.URL.EscapedPath() {
		r.Out.URL.RawPath = escapeRest(raw)
	}
	// HTTP/2 has no upgrades. After an upgrade to it, the client could send the task any path and any header.
	if to := header.Get("Upgrade"); to != "" && (x.route.H2C || strings.Contains(strings.ToLower(to), "h2c")) {
		delete(header, "Upgrade")
		delete(header, "Connection")
	}
	x.route.deleteForged(header)
	x.client.describe(header, r.In.Host)
	if login := x.route.Guards.Login; login != nil {
		for _, key := range login.Headers {
			header.Del(key)
		}
		maps.Copy(header, x.identity)
	}
	if x.route.isLogin {
		describeRequest(header, r.In)
	}
	if x.route.Strip && x.route.Path != "" {
		strip(r.Out, x.route.Path)
	}
	if to := x.route.To; to != nil {
		header.Add("Cdn-Loop", loopMark)
		r.Out.URL.RawPath = strings.TrimSuffix(to.EscapedPath(), "/") + rawPath(r.Out.URL)
		r.Out.URL.Path = strings.TrimSuffix(to.Path, "/") + r.Out.URL.Path
	}
}

// describe replaces the headers about the client in h with what is known of c, which has asked for that host.
func (c client) describe(h http.Header, host string) {
	for key := range h {
		// A trusted proxy writes hyphens, and may have passed on other spellings from its client.
		if isAboutClient(key) && (!c.proxied || !strings.EqualFold(key, looseKey(key))) {
			delete(h, key)
		}
	}
	port := "80"
	if c.https {
		port = "443"
	}
	h["X-Forwarded-For"], h["X-Real-Ip"] = []string{c.chain}, []string{c.address.String()}
	h["X-Forwarded-Proto"], h["X-Forwarded-Port"] = []string{c.scheme()}, []string{cmp.Or(c.port, port)}
	h["X-Forwarded-Host"] = []string{host}
}

// strip cuts the path of its route off r. The rest keeps its escapes.
func strip(r *http.Request, prefix string) {
	_, rest := cutRaw(rawPath(r.URL), len(prefix))
	if rest != "" {
		_, rest = cutRaw(rest, 1) // the slash, which may be escaped
	}
	r.URL.RawPath = "/" + rest
	r.URL.Path = cmp.Or(r.URL.Path[len(prefix):], "/")
	r.Header.Set("X-Forwarded-Prefix", escapePath(prefix))
}

// addHeaders gives an answer the headers of the route, and the cookies of the exchange.
func (x *exchange) addHeaders(h http.Header) {
	setHeaders(h, x.route.Headers)
	for _, cookie := range x.cookies {
		h.Add("Set-Cookie", cookie)
	}
}

// setHeaders replaces headers in h with those of a route. An empty value deletes a header.
func setHeaders(h, ofRoute http.Header) {
	for key, values := range ofRoute {
		if slices.Contains(values, "") {
			delete(h, key)
		} else {
			h[key] = slices.Clip(values)
		}
	}
}

// escapeRest escapes the characters of a raw path that URLs do not allow. With one of them, package url would write the whole path anew,
// and turn %2F into a slash.
func escapeRest(raw string) string {
	var out strings.Builder
	for _, c := range []byte(raw) {
		if c <= ' ' || c >= 0x7f || strings.IndexByte("\"#<>\\^`{|}", c) >= 0 {
			fmt.Fprintf(&out, "%%%02X", c)
		} else {
			out.WriteByte(c)
		}
	}
	return out.String()
}

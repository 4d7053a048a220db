package httpproxy

import (
	"cmp"
	"fmt"
	"net/http/httputil"
	"strings"
)

// isAboutClient reports whether servers may take a header for the word of a proxy. Some read an underscore as a hyphen.
func isAboutClient(key string) bool {
	if key == "" || !strings.ContainsRune("XxFfPp", rune(key[0])) {
		return false
	}
	key = strings.ReplaceAll(strings.ToLower(key), "_", "-")
	return strings.HasPrefix(key, "x-forwarded") || key == "x-real-ip" || key == "forwarded" || key == "proxy"
}

// rewrite makes the request for a task: that of the client, with headers about the client that it cannot forge.
func rewrite(r *httputil.ProxyRequest) {
	x := exchangeOf(r.In)
	c, header := x.client, r.Out.Header
	r.Out.URL.Scheme, r.Out.URL.Host = "http", "task"
	r.Out.URL.RawQuery = r.In.URL.RawQuery // the proxy has dropped the parameters with a semicolon
	if raw := r.In.URL.RawPath; raw != "" && raw != r.In.URL.EscapedPath() {
		r.Out.URL.RawPath = escapeRest(raw)
	}
	for key := range header {
		if isAboutClient(key) && (!c.proxied || strings.Contains(key, "_")) {
			delete(header, key)
		}
	}
	// HTTP/2 has no upgrades. After an upgrade to it, the client could send the task any path and any header.
	if to := header.Get("Upgrade"); to != "" && (x.route.h2c || strings.Contains(strings.ToLower(to), "h2c")) {
		delete(header, "Upgrade")
		delete(header, "Connection")
	}
	scheme, port := "http", "80"
	if c.https {
		scheme, port = "https", "443"
	}
	header["X-Forwarded-For"], header["X-Real-Ip"] = []string{c.chain}, []string{c.address.String()}
	header["X-Forwarded-Proto"], header["X-Forwarded-Port"] = []string{scheme}, []string{cmp.Or(c.port, port)}
	header["X-Forwarded-Host"] = []string{r.In.Host}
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

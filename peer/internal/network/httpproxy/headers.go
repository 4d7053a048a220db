package httpproxy

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"slices"
	"strings"
)

// A client is who has sent a request, as far as that can be believed.
type client struct {
	address netip.Addr
	https   bool
	proxied bool   // the request has come through a trusted proxy
	chain   string // address, and then those of the trusted proxies, as in X-Forwarded-For
}

// addressOf returns the address in text, which may have a port. It is not valid if there is none.
func addressOf(text string) netip.Addr {
	if at, err := netip.ParseAddrPort(text); err == nil {
		return at.Addr().Unmap().WithZone("")
	}
	ip, _ := netip.ParseAddr(text) // it is zero after an error
	return ip.Unmap().WithZone("")
}

// userOf returns for whom a client counts in the limits. One of IPv6 has a whole network of addresses.
func userOf(ip netip.Addr) string {
	if ip.Is6() {
		return netip.PrefixFrom(ip, 64).Masked().String()
	}
	return ip.String()
}

// maxHops is how many trusted proxies a request can have passed.
const maxHops = 16

// clientOf returns the client of r. It follows X-Forwarded-For from the end for as long as a trusted proxy has written it, and drops what
// comes before: the client has written that.
func clientOf(r *http.Request, trusted []netip.Prefix) client {
	isTrusted := func(ip netip.Addr) bool {
		return slices.ContainsFunc(trusted, func(network netip.Prefix) bool { return network.Contains(ip) })
	}
	c := client{address: addressOf(r.RemoteAddr), https: r.TLS != nil}
	c.chain, c.proxied = c.address.String(), isTrusted(c.address)
	if !c.proxied {
		return c
	}
	if said := r.Header.Values("X-Forwarded-Proto"); len(said) > 0 {
		last := said[len(said)-1]
		c.https = c.https || strings.EqualFold(strings.TrimSpace(last[strings.LastIndexByte(last, ',')+1:]), "https")
	}
	rest := strings.Join(r.Header.Values("X-Forwarded-For"), ",")
	for range maxHops {
		at := strings.LastIndexByte(rest, ',')
		before := addressOf(strings.TrimSpace(rest[at+1:]))
		if !before.IsValid() || !isTrusted(c.address) {
			break
		}
		c.address = before
		c.chain = before.String() + ", " + c.chain
		rest = rest[:max(at, 0)]
	}
	return c
}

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
	c, header := exchangeOf(r.In).client, r.Out.Header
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
	scheme, port := "http", "80"
	if c.https {
		scheme, port = "https", "443"
	}
	header["X-Forwarded-For"], header["X-Real-Ip"] = []string{c.chain}, []string{c.address.String()}
	header["X-Forwarded-Proto"], header["X-Forwarded-Port"] = []string{scheme}, []string{port}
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

package httpproxy

import (
	"cmp"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// A client is who has sent a request, as far as that can be believed.
type client struct {
	address netip.Addr
	https   bool
	port    string // that it has connected to, or "" for the default of its scheme
	proxied bool   // the request has come through a trusted proxy
	hidden  bool   // that proxy names a client without a valid address, so address is its own
	chain   string // address, and then those of the trusted proxies, as in X-Forwarded-For
}

func (c client) scheme() string {
	if c.https {
		return "https"
	}
	return "http"
}

// addressOf returns the address in text, which may have a port. It is not valid if there is none.
func addressOf(text string) netip.Addr {
	if at, err := netip.ParseAddrPort(text); err == nil {
		return at.Addr().Unmap().WithZone("")
	}
	ip, _ := netip.ParseAddr(strings.Trim(text, "[]")) // it is zero after an error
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

// isIn reports whether one of the networks has ip.
func isIn(networks []netip.Prefix, ip netip.Addr) bool {
	return slices.ContainsFunc(networks, func(network netip.Prefix) bool { return network.Contains(ip) })
}

// clientOf returns the client of r. The X-Forwarded headers of a trusted proxy come before Forwarded (RFC 7239), since most proxies
// write only those, and pass on a Forwarded that the client has made up.
func clientOf(r *http.Request, trusted []netip.Prefix) client {
	c := client{address: addressOf(r.RemoteAddr), https: r.TLS != nil, port: portOf(r.Host)}
	c.chain = c.address.String()
	c.proxied = isIn(trusted, c.address)
	if !c.proxied {
		return c
	}
	list := func(key string) string { return strings.Join(r.Header[key], ",") }
	var forwarded string // the element of Forwarded that is about the client
	if hops := list("X-Forwarded-For"); hops != "" {
		c.follow(hops, trusted, addressOf)
		_, forwarded = cutLast(list("Forwarded"), ',')
	} else {
		forwarded = c.follow(list("Forwarded"), trusted, func(hop string) netip.Addr { return addressOf(parameter(hop, "for")) })
	}
	_, scheme := cutLast(list("X-Forwarded-Proto"), ',')
	c.https = c.https || strings.EqualFold(cmp.Or(scheme, parameter(forwarded, "proto")), "https")
	_, port := cutLast(list("X-Forwarded-Port"), ',')
	c.port = cmp.Or(validPort(port), portOf(parameter(forwarded, "host")), c.port)
	return c
}

// follow moves c back through a list of hops for as long as a trusted proxy has written them, and returns the last such hop. The client
// has written what comes before.
func (c *client) follow(hops string, trusted []netip.Prefix, addressIn func(hop string) netip.Addr) (hop string) {
	for range maxHops {
		if hops == "" || !isIn(trusted, c.address) {
			break
		}
		hops, hop = cutLast(hops, ',')
		before := addressIn(hop)
		if !before.IsValid() {
			c.hidden = true
			break
		}
		c.address = before
		c.chain = before.String() + ", " + c.chain
	}
	return hop
}

// cutLast cuts the last item off a list, at a separator that is not quoted. It reads from the end, so that no quote of a client can hide
// what a proxy has appended.
func cutLast(list string, separator byte) (rest, item string) {
	quoted := false
	for i := len(list) - 1; i >= 0; i-- {
		escaped := quoted && strings.HasSuffix(list[:i], `\`)
		switch {
		case list[i] == '"' && !escaped:
			quoted = !quoted
		case list[i] == separator && !quoted:
			return list[:i], strings.TrimSpace(list[i+1:])
		}
	}
	return "", strings.TrimSpace(list)
}

// parameter returns the named value in an element of the header Forwarded, or "".
func parameter(element, name string) string {
	for element != "" {
		var pair string
		element, pair = cutLast(element, ';')
		if key, value, _ := strings.Cut(pair, "="); strings.EqualFold(key, name) {
			return strings.Trim(value, `"`)
		}
	}
	return ""
}

// portOf returns the port in a host such as "shop.lan:8443", or "".
func portOf(host string) string {
	if _, port, ok := strings.Cut(host, ":"); ok {
		return validPort(port)
	}
	return ""
}

// validPort returns text if it is the number of a port, and else "".
func validPort(text string) string {
	if n, err := strconv.ParseUint(text, 10, 16); err != nil || n == 0 {
		return ""
	}
	return text
}

package rest

import "net/http"

// An Interceptor sends req to the node at address through next. It can read the headers of the response, and send requests of its own.
type Interceptor func(address string, req *http.Request, next http.RoundTripper) (*http.Response, error)

// Intercept has f send all requests of the client. Call Intercept before the first request.
func (c *Client) Intercept(f Interceptor) {
	for _, e := range c.endpoints {
		connectors := []connector{e.open}
		if e.verified.reads != e.open.reads {
			connectors = append(connectors, e.verified)
		}
		for _, n := range connectors {
			n.reads.Transport = intercepted{n.reads.Transport, e.name, f}
			n.writes.Transport = intercepted{n.writes.Transport, e.name, f}
		}
	}
}

// intercepted is the transport for one address of a client that has an [Interceptor].
type intercepted struct {
	next      http.RoundTripper
	address   string
	intercept Interceptor
}

func (t intercepted) RoundTrip(req *http.Request) (*http.Response, error) {
	return t.intercept(t.address, req, t.next)
}

// CloseIdleConnections lets [Client.Close] reach the wrapped transport.
func (t intercepted) CloseIdleConnections() { (&http.Client{Transport: t.next}).CloseIdleConnections() }

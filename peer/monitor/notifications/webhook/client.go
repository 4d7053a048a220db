package webhook

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/api"
)

const (
	// Timeout is how long a call of a receiver may take.
	Timeout = 25 * time.Second
	// connectTimeout limits the dial, and the handshake of TLS. So a call that runs into Timeout has had a connection.
	connectTimeout = 8 * time.Second
)

// A Client calls webhooks. It is safe for concurrent use.
type Client struct {
	http  http.Client
	agent string
}

// NewClient returns a client that names that version of orch. If transport is nil, it uses the network, through the proxy that the
// environment names.
func NewClient(version string, transport http.RoundTripper) *Client {
	if transport == nil {
		transport = &http.Transport{
			Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, MaxResponseHeaderBytes: 64 << 10,
			DialContext: (&net.Dialer{Timeout: connectTimeout}).DialContext, TLSHandshakeTimeout: connectTimeout, ForceAttemptHTTP2: true,
		}
	}
	// After a redirect, a POST would be a GET without the message, and another host would learn the URL.
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &Client{http: http.Client{Transport: transport, CheckRedirect: stay}, agent: strings.TrimSuffix("orch/"+version, "/")}
}

// Send tells the receiver at rawURL of m, and returns nil if it takes that within Timeout. A heartbeat ignores m.
func (c *Client) Send(ctx context.Context, rawURL string, format api.ReceiverFormat, m Message) error {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	rawURL, format = Native(rawURL, format)
	req, err := newRequest(ctx, rawURL, format, m)
	if err != nil {
		return err
	}
	req.Header.Set("User-Agent", c.agent)
	res, err := c.http.Do(req)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return &FinalError{text: fmt.Sprintf("no response within %s", Timeout), Unanswered: true}
	}
	if err != nil {
		return withoutURL(err)
	}
	defer res.Body.Close()
	return checkResponse(res, format)
}

// withoutURL returns an error that says in its own words why a request has failed. Those of net/http have the URL or its host.
func withoutURL(err error) error {
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return errors.New("cannot resolve the host name")
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return errors.New(
			"the server's certificate has expired, is for another host, or is from a certificate authority that the node does not trust")
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return fmt.Errorf("failed to connect: %w", errno)
	}
	timeout, ok := errors.AsType[net.Error](err)
	switch {
	case ok && timeout.Timeout():
		return fmt.Errorf("connection timed out after %s", connectTimeout)
	case errors.Is(err, http.ErrSchemeMismatch):
		return errors.New("the server responded without TLS, but the URL begins with https")
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the server closed the connection without a response")
	}
	return errors.New("the connection failed, or the response is not HTTP")
}

package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/exitae337/orchestergo/api"
)

var _ api.Service = (*Client)(nil)

// ErrUnreachable is wrapped by the error of a Client if no address answered. A write has then not
// been sent at all. For a read it also means that the connection broke.
var ErrUnreachable = errors.New("cannot connect to the orch API")

// An UnreachableError is an [ErrUnreachable] that says why each address has failed.
type UnreachableError struct {
	Attempts []FailedRequest // in the order in which they were made
}

// A FailedRequest says why one address of a Client has not answered.
type FailedRequest struct {
	Address string
	Err     error
}

func (e *UnreachableError) Error() string {
	var parts []string
	for _, a := range e.Attempts {
		parts = append(parts, a.Address+": "+a.Err.Error())
	}
	return ErrUnreachable.Error() + ": " + strings.Join(parts, "; ")
}

// Unwrap returns ErrUnreachable, and not the errors of the attempts: a timeout at one address is not one of the request.
func (e *UnreachableError) Unwrap() error { return ErrUnreachable }

// ErrOutcomeUnknown is wrapped by the error of a write if the connection broke after the request
// was sent. The write may or may not have happened.
var ErrOutcomeUnknown = errors.New("the connection was lost after the request was sent, so its outcome is unknown")

// maxResponse is how many bytes the client reads of a response that is not a stream.
const maxResponse = 256 << 20

// Client is an api.Service that sends each call to a node over HTTP. Its errors are the *api.Error
// that the node returned.
//
// A Client uses the address that answered last. If it cannot connect to it, it tries the next one.
// If the connection breaks, it also sends reads, and writes to jobs, to the next one. That is safe
// because these writes have an idempotency key. Calls have no timeout except their context. A
// Client is safe for concurrent use.
type Client struct {
	token     string
	trusted   trusted
	endpoints []*endpoint
	onWrite   func()                                          // may be nil
	admit     func(ctx context.Context, address string) error // may be nil

	mu   sync.Mutex // guards the following fields
	at   int        // index of the endpoint that answered last
	view api.View
	seen bool // view is set
	// plain is the warning about plain HTTP from the endpoint that answered last, or "".
	plain string
}

// NewClient returns a Client for the API at some addresses: "host:port", "http://host:port",
// "https://host:port" or "unix:///path". The Client tries them in this order. NewClient does not connect yet.
//
// The token is the one for the API, or empty. If it is a join token, the Client does not send it,
// since the API never needs one. If the server runs on this machine, it gets the token only if it
// runs as root or as this user, or if it proves that it has the token already. Other servers on
// this machine get the requests without it.
func NewClient(endpoints []string, token string) (*Client, error) {
	return NewClientWithDialers(endpoints, token, nil)
}

// NewClientWithDialers is like [NewClient], but connects to an address that is a key of dialers with that function. Such an address
// can have any form, and its server is trusted with the token and with secrets.
func NewClientWithDialers(endpoints []string, token string, dialers map[string]DialFunc) (*Client, error) {
	if len(endpoints) == 0 {
		return nil, errors.New("no API address specified")
	}
	if strings.ContainsAny(token, "\r\n\x00") {
		return nil, errors.New("the token has a line break in it")
	}
	if strings.Contains(strings.ToLower(token), "orch-join-") {
		token = ""
	}
	c := &Client{token: token, trusted: trusted{users: []int{0, os.Geteuid()}, key: []byte(token), fingerprint: fingerprintOf(token)}}
	for _, s := range endpoints {
		if dial := dialers[s]; dial != nil {
			c.endpoints = append(c.endpoints, trustedEndpoint(s, "http://localhost", dial))
			continue
		}
		e, err := newEndpoint(s, &c.trusted)
		if err != nil {
			return nil, err
		}
		c.endpoints = append(c.endpoints, e)
	}
	return c, nil
}

// Close closes idle connections. It does not affect calls that are in progress.
func (c *Client) Close() {
	for _, e := range c.endpoints {
		e.open.reads.CloseIdleConnections()
		e.verified.reads.CloseIdleConnections()
	}
}

// OnWrite makes the client call f before it sends a request that is to change the cluster. Dry runs, sign-ins, checks of volumes and
// commands in tasks do not count. Call OnWrite before the first request.
func (c *Client) OnWrite(f func()) { c.onWrite = f }

// Screen makes the client call admit each time before it uses one of its addresses. If that fails, the address counts as one that cannot
// be reached. Call Screen before the first request.
func (c *Client) Screen(admit func(ctx context.Context, address string) error) { c.admit = admit }

// screen returns why e must not be used now, or nil.
func (c *Client) screen(ctx context.Context, e *endpoint) error {
	if c.admit == nil {
		return nil
	}
	return c.admit(ctx, e.name)
}

// View returns how much of the cluster the node that answered last sees. Its Node is a short id.
// The result is false if no node has answered yet.
func (c *Client) View() (api.View, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.view, c.seen
}

// Address returns the address that answered last, as it was given to NewClient. Before the first response, it
// is the first one.
func (c *Client) Address() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.endpoints[c.at].name
}

// Dial opens a connection to [Client.Address], for a caller that speaks HTTP itself, such as a proxy. It fails with ErrWithheld
// if the server is not trusted with secrets.
func (c *Client) Dial(ctx context.Context) (net.Conn, error) {
	c.mu.Lock()
	e := c.endpoints[c.at]
	c.mu.Unlock()
	if err := c.screen(ctx, e); err != nil {
		return nil, err
	}
	return e.dial(ctx)
}

// Raw sends a GET request and returns the body of the response as it is. The path begins with "/" and
// includes the query.
func (c *Client) Raw(ctx context.Context, path string) ([]byte, error) {
	if !strings.HasPrefix(path, "/") {
		return nil, fmt.Errorf("invalid path %.200q: must begin with /", path)
	}
	res, err := c.do(ctx, request{method: http.MethodGet, path: path})
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	return readResponse(res)
}

// A request is one request to the API. A route fills in its method and path.
type request struct {
	method  string
	path    string // includes the query
	name    string // replaces the wildcard in the path of the route
	query   url.Values
	body    any       // sent as JSON, unless nil
	archive io.Reader // sent as it is in place of body, unless nil; it can be read only once
	accept  string
	opts    api.WriteOptions // for a write to a job; if it has a key, the request can be sent again
	upgrade http.Header      // asks for a WebSocket; nil for none
	secret  bool             // the body has a secret, which only a trusted server can get
}

// changesCluster reports whether q is a write in the sense of [Client.OnWrite].
func (q request) changesCluster() bool {
	if isRead(q.method) || q.query.Has(dryRunParam.name) {
		return false
	}
	harmless := []string{"/v1/session", "/v1/session/code", pathExec, "/v1/volumes/{name}/verify"}
	return !slices.ContainsFunc(harmless, func(path string) bool { return route{path: path}.url(q.name, q.query) == q.path })
}

// do sends q to one endpoint after the other until one answers. It does not send a write without
// a key again once it may have arrived. The caller must close the body of the response, which is
// always a success.
func (c *Client) do(ctx context.Context, q request) (*http.Response, error) {
	announce := sync.OnceFunc(func() { c.announce(q) })
	var tried []FailedRequest
	var unknown error // set once a write may have arrived
	c.mu.Lock()
	first := c.at
	c.mu.Unlock()
	for i := range c.endpoints {
		n := (first + i) % len(c.endpoints)
		e := c.endpoints[n]
		req, err := e.newRequest(ctx, q, c.token)
		if err != nil {
			return nil, err
		}
		var res *http.Response
		sent := false
		err = c.screen(ctx, e)
		if err == nil {
			announce()
			res, sent, err = e.send(req, q.secret)
		}
		switch {
		case errors.Is(err, ErrWithheld):
			return nil, err
		case err == nil:
			res, err = c.answered(n, res)
			if unknown == nil || Status(api.CodeOf(err)) != http.StatusServiceUnavailable {
				return res, err
			}
		case sent && !isRead(q.method):
			unknown = fmt.Errorf("%s: %w (%w)", e.name, ErrOutcomeUnknown, err)
			if q.opts.Key == "" || ctx.Err() != nil {
				return nil, unknown
			}
		case ctx.Err() != nil && unknown == nil:
			return nil, fmt.Errorf("cannot query %s: %w", e.name, ctx.Err())
		}
		tried = append(tried, FailedRequest{Address: e.name, Err: err})
	}
	if unknown != nil {
		return nil, unknown
	}
	return nil, &UnreachableError{Attempts: tried}
}

// announce calls the function of [Client.OnWrite] if q is a write.
func (c *Client) announce(q request) {
	if c.onWrite != nil && q.changesCluster() {
		c.onWrite()
	}
}

// answered remembers that endpoint n has answered, and turns the response into an error unless it is
// a success.
func (c *Client) answered(n int, res *http.Response) (*http.Response, error) {
	view, ok := getView(res.Header)
	c.mu.Lock()
	c.at, c.plain = n, res.Header.Get(headerPlain)
	if ok {
		c.view, c.seen = view, true
	}
	c.mu.Unlock()
	success := res.StatusCode >= 200 && res.StatusCode < 300 || res.StatusCode == http.StatusSwitchingProtocols
	if ok && success {
		return res, nil
	}
	defer res.Body.Close()
	if success {
		return nil, fmt.Errorf("%s responded, but is not an orch API (is another program using that port?)", c.endpoints[n].name)
	}
	return nil, readProblem(res)
}

// newRequest returns q as an HTTP request to e.
func (e *endpoint) newRequest(ctx context.Context, q request, token string) (*http.Request, error) {
	var body io.Reader
	if q.body != nil {
		b, err := json.Marshal(q.body)
		if err != nil {
			return nil, fmt.Errorf("cannot encode the request: %w", err)
		}
		body = bytes.NewReader(b)
	}
	if q.archive != nil {
		body = io.NopCloser(q.archive) // the next endpoint needs it if this one cannot be reached
	}
	req, err := http.NewRequestWithContext(ctx, q.method, e.base+q.path, body)
	if err != nil {
		return nil, err
	}
	if q.archive != nil {
		req.Header.Set("Content-Type", mediaTar)
	} else if body != nil {
		req.Header.Set("Content-Type", mediaJSON)
		req.Header.Set(headerFormat, strconv.Itoa(api.FormatFive))
	}
	if q.accept != "" {
		req.Header.Set("Accept", q.accept)
	}
	maps.Copy(req.Header, q.upgrade)
	setWriteOptions(req.Header, q.opts)
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	return req, nil
}

// send sends req. If e is not trusted, it leaves out the token, which many nodes do not need, and
// fails with ErrWithheld if the request has a secret body or the server wants a token. If sent is
// false, there was no connection and the request cannot have arrived.
func (e *endpoint) send(req *http.Request, secret bool) (res *http.Response, sent bool, err error) {
	if req.Header.Get("Authorization") == "" && !secret {
		return e.open.do(req)
	}
	res, sent, withheld := e.verified.do(req)
	if secret || !errors.Is(withheld, ErrWithheld) {
		return res, sent, withheld
	}
	bare := req.Clone(req.Context())
	bare.Header.Del("Authorization")
	if req.GetBody != nil {
		bare.Body, _ = req.GetBody() // cannot fail: it is in memory
	}
	res, sent, err = e.open.do(bare)
	if err == nil && res.StatusCode == http.StatusUnauthorized {
		_ = res.Body.Close() // the error about the token says more
		return nil, sent, withheld
	}
	return res, sent, err
}

// do sends req once.
func (n connector) do(req *http.Request) (res *http.Response, sent bool, err error) {
	var connected atomic.Bool
	ctx := httptrace.WithClientTrace(req.Context(), &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	client := n.writes
	if isRead(req.Method) {
		client = n.reads
	}
	res, err = client.Do(req.WithContext(ctx))
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		err = wrapped.Err // leaves out the method and address, which the caller adds
	}
	return res, connected.Load(), err
}

// readResponse reads the whole body of a response.
func readResponse(res *http.Response) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(res.Body, maxResponse+1))
	if err != nil {
		return nil, fmt.Errorf("the response is incomplete: %w", err)
	}
	if len(b) > maxResponse {
		return nil, fmt.Errorf("the response is larger than %d bytes", maxResponse)
	}
	return b, nil
}

// decodeResponse decodes the JSON body of a response into v. It ignores unknown fields, since newer
// nodes may send more.
func decodeResponse(res *http.Response, v any) error {
	b, err := readResponse(res)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(b, v); err != nil {
		return fmt.Errorf("invalid API response: %w", err)
	}
	return nil
}

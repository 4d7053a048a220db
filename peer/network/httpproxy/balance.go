package httpproxy

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/network/balancer"
)

const (
	redialAfter = 100 * time.Millisecond // the pause before a request dials a task again
	maxRefusals = 5                      // how often tasks may refuse the stream of a request
)

// An exchange is the state of one request on its way to a task.
type exchange struct {
	client   client
	site     *site
	path     string
	route    *route
	body     *body   // nil if the request has none
	replay   *replay // of body; nil until a task with h2c gets it
	writer   http.ResponseWriter
	began    time.Time
	use      *balancer.Use // its part in the load of a task, or nil
	failed   []*backend    // those that have failed for it since its last pause
	counted  bool
	upgraded bool    // the task has switched protocols
	answer   *answer // nil unless a body is passed on
	outcome  Outcome // finish adds what the other fields say

	toLogin  bool        // it is the question to the login service of the route
	identity http.Header // what the login service says of the user
	cookies  []string    // that the answer sets, besides those of the task
	stuckTo  string      // the tag of the task that the client's cookie names, or ""

	keepsTask bool // another version has answered in place of that task, and the cookie must not change

	repeated bool  // it is sent again, though a task may have processed it
	refusals int   // how often a task has said that it has not processed it
	lastTask Task  // that it was sent to, or dialed for
	lastErr  error // of the last try that the client has waited for
}

type exchangeKey struct{}

func exchangeOf(r *http.Request) *exchange { return r.Context().Value(exchangeKey{}).(*exchange) }

// release ends the request's part in the load of its task.
func (x *exchange) release() {
	if x.use != nil {
		x.use.End()
		x.use = nil
	}
}

// count counts the request for its job, once.
func (x *exchange) count(status int) {
	if !x.counted {
		x.route.counter.add(status, time.Since(x.began))
		x.counted = true
	}
}

// isBodyWhole reports whether a task can still get the body from its beginning.
func (x *exchange) isBodyWhole() bool {
	if x.replay != nil {
		return x.replay.isWhole()
	}
	return x.body == nil || !x.body.begun.Load()
}

// mayRepeat reports whether r can be sent again even if a task has processed it.
func (x *exchange) mayRepeat(r *http.Request) bool { return !x.repeated && x.isRead(r) }

// isRead reports whether r is a GET or HEAD without a body.
func (x *exchange) isRead(r *http.Request) bool {
	return x.body == nil && (r.Method == http.MethodGet || r.Method == http.MethodHead)
}

// opensStream reports whether r asks for a WebSocket or for server-sent events. Other long responses, such as downloads,
// cannot be told from the request, and decide only between tasks with the same backlog.
func opensStream(r *http.Request) bool {
	return strings.EqualFold(r.Header.Get("Upgrade"), "websocket") || strings.EqualFold(r.Header.Get("Accept"), "text/event-stream")
}

// A dispatcher is the http.RoundTripper that chooses a task for each request. It alone decides whether a request is sent again.
type dispatcher struct{ *Proxy }

func (p dispatcher) RoundTrip(r *http.Request) (*http.Response, error) {
	x := exchangeOf(r)
	until := x.began.Add(holdTime)
	for {
		to, backends, err := p.await(r.Context(), x, until)
		if err != nil {
			return nil, err
		}
		resp, err := x.try(r, to, x.candidates(backends))
		if err == nil && resp.StatusCode == http.StatusNotFound {
			return p.askOtherVersion(r, to, resp), nil
		}
		if err == nil || r.Context().Err() != nil {
			return resp, err
		}
		x.lastErr = err
		switch {
		case !x.isBodyWhole(), x.isHopeless(to, err):
			return nil, err
		case errors.As(err, new(dialError)):
		case errors.Is(err, errRefused) && x.refusals < maxRefusals:
		case x.mayRepeat(r):
			x.repeated = true
			until = time.Now().Add(holdTime) // it may have waited long for a node that has died
		default:
			return nil, err
		}
	}
}

// isHopeless reports whether a dial has failed in a way for which waiting does not help: nothing heals an outside server, or tasks that
// do not speak TLS.
func (x *exchange) isHopeless(to *route, err error) bool {
	if len(x.failed) < len(to.backends) || !errors.As(err, new(dialError)) || errors.Is(err, errNoConnection) {
		return false
	}
	return to.To != nil || errors.As(err, new(tls.RecordHeaderError))
}

// try sends the request to the best of backends: on a connection from its pool, or else to the first that a dial reaches.
func (x *exchange) try(r *http.Request, to *route, backends []*backend) (*http.Response, error) {
	choice := balancer.Choose(backends, to.policy(r))
	resp, err := x.send(r, to, choice.First(), choice.First().Begin(), nil)
	if !errors.Is(err, errNoConnection) || !x.isBodyWhole() {
		return resp, err
	}
	link, errs := balancer.Dial(r.Context(), choice, func(ctx context.Context, b *backend) (io.ReadWriteCloser, error) {
		c, err := b.dial(ctx)
		if err != nil && ctx.Err() == nil {
			to.countTry(b, http.StatusServiceUnavailable)
		}
		return c, err
	})
	if link == nil {
		x.failed = append(x.failed, backends...)
		return nil, dialError{errors.Join(append(errs, r.Context().Err())...)}
	}
	fresh := make(dialed, 1)
	fresh <- link.Conn
	defer func() {
		if c := fresh.take(); c != nil { // the pool has had one meanwhile
			_ = c.Close()
		}
	}()
	resp, err = x.send(r, to, link.Task, link.Use, fresh)
	if errors.Is(err, errNoConnection) { // without a pause, a task that closes each connection would be dialed in a loop
		x.failed = append(x.failed, link.Task)
	}
	return resp, err
}

// send sends the request to b, and tells use how that went. Without a fresh connection it needs one from the pool.
func (x *exchange) send(r *http.Request, to *route, b *backend, use *balancer.Use, fresh dialed) (*http.Response, error) {
	x.use = use
	x.lastTask = b.key.Task

	roundTrip := b.roundTrip
	if x.mayRepeat(r) {
		roundTrip = b.roundTripRead
	}
	resp, err := roundTrip(r, &trip{body: x.bodyFor(b), fresh: fresh, unpooled: x.repeated, use: use})
	if err == nil {
		// Only the status is judged, so a response that begins with 200 and then breaks off does not count as an error.
		if resp.StatusCode >= http.StatusInternalServerError {
			use.AnswerWithError()
		} else {
			use.Answer()
		}
		if opensStream(r) {
			use.MarkStream()
		}
		b.noteStatus(resp.StatusCode)
		to.countTry(b, resp.StatusCode)
		return resp, nil
	}
	defer x.release()
	if errors.Is(err, errRefused) {
		x.refusals++
	}
	switch status, _ := x.verdict(r.Context(), err); {
	case errors.Is(err, errNoConnection), errors.Is(err, errAbandoned), errors.Is(err, errRefused) && x.refusals < maxRefusals:
	case status == http.StatusGatewayTimeout:
		to.countTry(b, status)
	case status != http.StatusBadGateway: // the task is not to blame
	case errors.Is(err, errStale):
		b.reuse.noteLost()
		to.countTry(b, status)
		if len(to.backends) > 1 && b.tag != x.stuckTo { // the only task for a client is dialed again without a pause
			x.failed = append(x.failed, b)
		}
	default:
		use.Fail()
		to.countTry(b, status)
		x.failed = append(x.failed, b)
	}
	return nil, err
}

// bodyFor returns the body for one try at b, or nil.
func (x *exchange) bodyFor(b *backend) io.ReadCloser {
	switch {
	case x.body == nil:
		return nil
	case x.replay == nil && !b.key.h2c:
		return x.body
	case x.replay == nil:
		x.replay = &replay{source: x.body}
	}
	return x.replay.open()
}

// await returns the request's route, and those of its tasks that have not failed for the request. It waits for one until that time, and
// after each pause all tasks count again.
func (p *Proxy) await(ctx context.Context, x *exchange, until time.Time) (*route, []*backend, error) {
	for {
		table := p.routing.Load()
		r := table.sites.Get(x.site.name).route(x.path)
		if r == nil || r.terms != x.route.terms { // the request has not passed the guards of this route
			return nil, nil, errNoTask
		}
		if x.toLogin {
			r = r.login
		}
		backends := r.backends
		if len(x.failed) > 0 {
			backends = slices.DeleteFunc(slices.Clone(backends), func(b *backend) bool { return slices.Contains(x.failed, b) })
		}
		if len(backends) > 0 {
			return r, backends, nil
		}
		left := time.Until(until)
		if !r.Runs || left <= 0 {
			return nil, nil, errNoTask
		}
		if len(r.backends) > 0 {
			left = min(left, redialAfter)
		}
		select {
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		case <-table.outdated:
		case <-time.After(left):
			x.failed = nil
		}
	}
}

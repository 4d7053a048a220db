package rest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

// The kernel accepts connections for a frozen agent. A timeout cannot tell such a node from one
// that is working on a slow request, so a client with several addresses sends it a health check.

const (
	firstCheckAfter = 500 * time.Millisecond // without a response to the request
	recheckAfter    = 3 * time.Second
	checkTimeout    = 2 * time.Second
)

var errHangs = errors.New("the node is not responding")

// attempt sends req, which was made from q, to e. It calls announce just before. If sent is false,
// the request cannot have arrived.
func (c *Client) attempt(e *endpoint, q request, req *http.Request, announce func()) (res *http.Response, sent bool, err error) {
	if err := c.screen(req.Context(), e); err != nil {
		return nil, false, err
	}
	announce()
	return e.send(req, q.secret)
}

// attemptUnlessHung is like attempt, but fails with errHangs if e ignores a health check.
func (c *Client) attemptUnlessHung(e *endpoint, q request, req *http.Request, announce func()) (res *http.Response, sent bool, err error) {
	ctx, abandon := context.WithCancelCause(req.Context())
	stopChecks := e.abandonIfHung(ctx, abandon)
	err = c.screen(ctx, e)

	// A check precedes each write, since a frozen node could still apply the write much later.
	if err == nil && !isRead(q.method) {
		err = e.checkHealth(ctx)
		if q.opts.Key == "" || q.oneNode {
			stopChecks() // no other node may get the write, so it gets all the time
		}
	}

	if err == nil {
		announce()
		res, sent, err = e.send(req.WithContext(ctx), q.secret)
	}
	stopChecks()

	switch {
	case errors.Is(context.Cause(ctx), errHangs):
		if err == nil {
			_ = res.Body.Close() // its context has ended
		}
		return nil, sent, errHangs
	case err != nil, res.StatusCode == http.StatusSwitchingProtocols: // an upgrade outlives its context
		abandon(nil)
	default:
		res.Body = releasingBody{res.Body, abandon}
	}
	return res, sent, err
}

// abandonIfHung sends health checks until stop is called, and calls abandon if e ignores one.
func (e *endpoint) abandonIfHung(ctx context.Context, abandon context.CancelCauseFunc) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var checks sync.WaitGroup
	checks.Go(func() {
		for pause := firstCheckAfter; ; pause = recheckAfter {
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause):
			}

			// A refusal is no reason to give up: an agent that is stopping finishes its requests.
			if errors.Is(e.checkHealth(ctx), errHangs) {
				abandon(errHangs)
			}
		}
	})

	return func() {
		cancel()
		checks.Wait()
	}
}

// A releasingBody releases the context of its request when it is closed.
type releasingBody struct {
	io.ReadCloser
	release context.CancelCauseFunc
}

func (b releasingBody) Close() error {
	defer b.release(nil)
	return b.ReadCloser.Close()
}

// checkHealth sends a request without a token on a new connection. It returns errHangs if nothing
// happens in time, and otherwise the error of the dial, if any.
func (e *endpoint) checkHealth(ctx context.Context) (err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	timeout := time.AfterFunc(checkTimeout, func() { cancel(errHangs) })
	defer func() {
		timeout.Stop()
		cancel(nil)
		if errors.Is(context.Cause(ctx), errHangs) {
			err = errHangs
		}
	}()

	if e.mayPrompt.Load() {
		timeout.Stop()
	}
	conn, err := e.open.dial(ctx)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	timeout.Reset(checkTimeout)

	// Any response, and even the end of the connection, shows that the server is not frozen.
	_, _ = fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n", pathHealth)
	_, _ = conn.Read(make([]byte, 1<<10))
	return nil
}

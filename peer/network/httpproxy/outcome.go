package httpproxy

import (
	"net/http"
	"net/netip"
	"time"
)

// An Outcome says what has become of a request.
type Outcome struct {
	Client netip.Addr // also behind trusted proxies
	Job    string     // of the route, or "" if none has matched
	Task   string     // the attempt that was tried last, or host and port of an outside server, or ""
	Status int        // 101 for a WebSocket, and 499 if the client has left before an answer
	Bytes  int64      // of the body that was passed on; 0 for WebSockets and server-sent events
	Began  time.Time
	Reason string // why the proxy has refused the request, or why the answer has broken off, or ""
	Err    error  // the cause of a failure, if one is known
	// BadPassword says that basic authentication has got a wrong user or password. A request without any does not count.
	BadPassword bool
}

// finish ends the exchange for r, which is the request as the client has sent it.
func (p *Proxy) finish(r *http.Request, x *exchange) {
	if x.upgraded {
		defer p.upgraded.Done()
	}
	if p.cfg.Observe == nil {
		return
	}
	o := x.outcome
	o.Client = x.client.address
	o.Task = x.lastTask.Attempt
	o.Began = x.began
	if x.route != nil {
		o.Job = x.route.counter.job
	}
	if x.answer != nil {
		o.Bytes = x.answer.read
		if x.answer.err != nil && r.Context().Err() == nil {
			o.Reason = "the answer has broken off"
			o.Err = x.answer.err
		}
	}
	p.cfg.Observe(r, o)
}

package httpproxy

import (
	"context"
	"errors"
	"net/http"
	"os"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/gossip/transport/fairlimit"
)

const (
	// hangTime is how long a client has to wait for a task before its leaving counts as the task's failure.
	hangTime = time.Second

	// statusClientGone is counted for a request whose client has left sooner, as nginx does. It is never sent.
	statusClientGone = 499

	// Of the failed requests of a job, logBurst are logged at once, and then one in logEvery.
	logBurst = 10
	logEvery = 10 * time.Second
)

// errNoTask is the error of a request for which no task was ready in time.
var errNoTask = errors.New("no task is ready")

// verdict returns the status of a request that has ended with err and without an answer, and a reason that strangers may read. The
// status is 502 or 504 if a task is to blame.
func (x *exchange) verdict(ctx context.Context, err error) (status int, why string) {
	cause, bodyErr := context.Cause(ctx), x.body.failure()
	waitedForTask := time.Since(x.began) >= hangTime && !x.body.awaitedWithin(hangTime)
	switch {
	case errors.Is(cause, fairlimit.ErrOverLimit):
		return http.StatusServiceUnavailable, "too many requests are open"
	case errors.Is(bodyErr, os.ErrDeadlineExceeded):
		return http.StatusRequestTimeout, "the body of the request has stalled"
	case cause != nil && waitedForTask:
		return http.StatusGatewayTimeout, "no task has answered before the client gave up"
	case cause != nil:
		return statusClientGone, "the client has left"
	case bodyErr != nil:
		return http.StatusBadRequest, "the body of the request is malformed"
	case isLoginError(err):
		return http.StatusServiceUnavailable, "the login service has not answered"
	case errors.Is(err, errNoTask):
		return http.StatusServiceUnavailable, errNoTask.Error()
	case x.route.To != nil:
		return http.StatusBadGateway, "the server has not answered"
	}
	return http.StatusBadGateway, "the task has not answered"
}

// fail answers a request that no task has answered.
func (p *Proxy) fail(w http.ResponseWriter, r *http.Request, err error) {
	x := exchangeOf(r)
	status, why := x.verdict(r.Context(), err)
	x.count(status)
	x.outcome = Outcome{Status: status, Reason: why, Err: x.lastErr}
	if status == http.StatusBadGateway || isLoginError(err) && x.lastErr == nil {
		x.outcome.Err = err
	}
	if status == statusClientGone {
		panic(http.ErrAbortHandler) // closes the connection, of which the client may have closed only its half
	}
	if status >= http.StatusInternalServerError && x.route.counter.logged.Allow() {
		p.cfg.Log.WithFields(x.logFields()).Warn("a request has failed: " + why)
	}
	p.announceClose(w)
	if x.body != nil && r.ProtoMajor == 1 {
		w.Header().Set("Connection", "close") // the rest of the body must not pass for the next request
	}
	x.refuse(r, status, why)
}

// logFields describes a failed request. It leaves out the path and the query, which can hold secrets.
func (x *exchange) logFields() logrus.Fields {
	fields := logrus.Fields{
		"domain": x.site.name + x.route.Path, "job": x.route.counter.job, "status": x.outcome.Status,
		"after": time.Since(x.began).Round(time.Millisecond),
	}
	if x.lastTask.Attempt != "" {
		fields["task"] = x.lastTask.Attempt
	}
	if x.outcome.Err != nil {
		fields[logrus.ErrorKey] = x.outcome.Err
	}
	return fields
}

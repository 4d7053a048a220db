package httpproxy

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"
)

// A page names scripts and styles that only its own version has, but during an update each request may reach either version. This file
// sends a request that one version answers with 404 to the other.

// otherVersionTime is how long a 404 is held back for the other version's response. The old version may hang, and be replaced for that.
const otherVersionTime = 5 * time.Second

// leavingTime is how long a replaced task is still asked after it has left its route, for the assets of its last pages. It gets its stop
// signal then.
const leavingTime = time.Second

// A leavingTask has left its route, on which no task runs its version any more.
type leavingTask struct {
	*backend
	version string
	until   time.Time
}

// noteVersions finds out whether the new route r is in an update. Old is the route that it replaces, or nil.
//
// A job with canaries is not: the stable version would hide what a canary lacks, and a canary would get more than its share. That
// lasts until canaries that were rolled back have stopped.
func (r *route) noteVersions(old *route, t Table) {
	continues := old != nil && old.Job == r.Job && old.Path == r.Path
	if continues && cmp.Or(old.Trial, old.rejected) != r.Current {
		r.rejected = cmp.Or(old.Trial, old.rejected)
	}

	ready := map[string]bool{}
	for _, log := range r.versions {
		ready[log.hash] = true
	}
	if r.Trial != "" || len(ready) == 0 || ready[r.rejected] {
		return
	}

	if continues && old.Trial == "" {
		now := time.Now()
		leaving := slices.Clone(old.leaving)
		for b, log := range old.versions {
			leaving = append(leaving, leavingTask{b, log.hash, now.Add(leavingTime)})
		}
		r.leaving = slices.DeleteFunc(leaving, func(task leavingTask) bool {
			return ready[task.version] || task.version == r.rejected || now.After(task.until) || t.Gone(task.key.Node)
		})
	}
	r.isUpdating = len(ready) > 1 || len(r.leaving) > 0
}

// tasksOfOtherVersions returns the tasks that run another version than the given one. The route may be nil.
func (r *route) tasksOfOtherVersions(version string) (others []*backend) {
	if r == nil || r.Trial != "" || version == "" {
		return nil
	}
	for _, b := range r.backends {
		if log := r.versions[b]; log != nil && log.hash != version && log.hash != r.rejected {
			others = append(others, b)
		}
	}
	for _, task := range r.leaving {
		if task.version != version && time.Now().Before(task.until) {
			others = append(others, task.backend)
		}
	}
	return others
}

// askOtherVersion sends r to another version than the one that has answered it with notFound on the route from. It returns the better of
// the two responses, and closes the other.
func (p dispatcher) askOtherVersion(r *http.Request, from *route, notFound *http.Response) *http.Response {
	x := exchangeOf(r)
	if !from.isUpdating || !x.isRead(r) {
		return notFound
	}

	// Tasks may have stopped while the first one answered, so the latest table decides.
	to := p.routing.Load().sites.Get(x.site.name).route(x.path)
	others := to.tasksOfOtherVersions(from.Versions[x.lastTask])
	others = slices.DeleteFunc(others, func(b *backend) bool { return slices.Contains(x.failed, b) })
	if len(others) == 0 || to.terms != from.terms {
		return notFound
	}

	firstTask, firstUse := x.lastTask, x.use
	hasSession := x.stuckTo == firstTask.tag()
	x.use = nil

	resp := x.tryBriefly(r, to, others)
	if resp == nil || !replacesNotFound(resp.StatusCode, hasSession) {
		if resp != nil {
			_ = resp.Body.Close()
		}
		x.release()
		x.lastTask, x.use = firstTask, firstUse
		return notFound
	}

	_ = notFound.Body.Close()
	firstUse.End()
	if hasSession {
		x.keepsTask = true
		resp.Header.Del("Set-Cookie") // a new session of the other task would replace the client's
	}
	return resp
}

// tryBriefly returns the response of one of backends, or nil if none begins within otherVersionTime.
func (x *exchange) tryBriefly(r *http.Request, to *route, backends []*backend) *http.Response {
	ctx, cancel := context.WithCancel(r.Context()) // the body of the response needs it, so it otherwise ends with its parent
	timeout := time.AfterFunc(otherVersionTime, cancel)
	r = r.WithContext(ctx)

	resp, err := x.try(r, to, backends)
	if errors.Is(err, errStale) || errors.Is(err, errRefused) { // the connection was at fault, and not the task
		x.repeated = true
		resp, err = x.try(r, to, backends)
	}

	inTime := timeout.Stop()
	if err != nil {
		return nil
	}
	if !inTime {
		_ = resp.Body.Close()
		return nil
	}
	return resp
}

// replacesNotFound reports whether the other version's response is better than a 404. If the client has a session with the first task,
// the other task does not know the client, so its refusals and its redirects to a login page mean nothing.
func replacesNotFound(status int, hasSession bool) bool {
	if hasSession {
		return status/100 == 2 || status == http.StatusNotModified
	}
	return status != http.StatusNotFound && status < http.StatusInternalServerError
}

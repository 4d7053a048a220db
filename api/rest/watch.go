package rest

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// How long one request can wait for a change.
const (
	defaultWait = time.Minute
	maxWait     = 5 * time.Minute
)

// headerRevision is the header with the revision, which changes whenever something that the response
// shows changes. It is also the ETag of the response, unless that is a job, which has an ETag of its
// own.
const headerRevision = "Orch-Revision"

// watch answers a read that can wait for a change. With If-None-Match and ?wait, it answers when
// there is something new, or with status 304 if nothing has changed until then. With the ETag of a
// job, it waits for another version of the job, and with the Orch-Revision also for changes of its
// status.
func (s *Server) watch(rt route, w http.ResponseWriter, r *http.Request) error {
	wait, err := durationParameter(r.URL.Query(), "wait", 0)
	if err != nil {
		return err
	}
	if s.cfg.Revision == nil {
		return rt.handle(s, w, r)
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	defer context.AfterFunc(s.streams, cancel)()
	job := jobOf(r)
	known := etags(r)
	last := ""
	if r.URL.Query().Has("generation") {
		known = nil // an earlier version does not change
	}
	for {
		last = s.cfg.Revision(ctx, job, last)
		tag, same := quoted(last), false
		if known != nil {
			tag, same, err = s.sameAs(r, known, last)
			if err != nil {
				return err
			}
		}
		w.Header().Set("ETag", tag)
		w.Header().Set(headerRevision, quoted(last))
		switch {
		case !same:
			return rt.handle(s, w, r)
		case ctx.Err() != nil:
			w.WriteHeader(http.StatusNotModified)
			return nil
		case slices.Contains(known, "*"):
			known = []string{tag}
		}
	}
}

// sameAs returns the ETag that the response to r has at a revision, and whether it is among known, the ETags that the client has sent.
func (s *Server) sameAs(r *http.Request, known []string, revision string) (tag string, same bool, err error) {
	tag = quoted(revision)
	same = slices.Contains(known, tag) || slices.Contains(known, "*")
	if r.Pattern != pathJob {
		return tag, same, nil
	}
	job, err := s.cfg.Service.Job(r.Context(), r.PathValue("name"))
	if err != nil {
		return "", false, err
	}
	tag = quoted(s.keyerOf(r).etag(job))
	return tag, same || slices.Contains(known, tag), nil
}

// jobOf returns the job that a request is about, or "" if it is about several.
func jobOf(r *http.Request) string {
	if r.Pattern == getTask.path {
		id, _ := api.ParseTaskID(r.PathValue("id"))
		return id.Job
	}
	return cmp.Or(r.PathValue("name"), r.URL.Query().Get("job"))
}

// etags returns the ETags in If-None-Match, or nil. That header does not distinguish weak ETags.
func etags(r *http.Request) []string {
	var list []string
	for one := range strings.SplitSeq(strings.Join(r.Header.Values("If-None-Match"), ","), ",") {
		one = strings.TrimPrefix(strings.TrimSpace(one), "W/")
		if one != "" {
			list = append(list, one)
		}
	}
	return list
}

// durationParameter reads a time to wait, such as "30s" or a number of seconds. It returns at most
// maxWait.
func durationParameter(q url.Values, key string, missing time.Duration) (time.Duration, error) {
	text := q.Get(key)
	if !q.Has(key) {
		return missing, nil
	}
	d, err := api.ParseDuration(text)
	if err != nil || d < 0 {
		return 0, api.Errorf(api.BadQuery, "%s=%.40q is not a duration", key, text).WithHint("use 30s, 2m, or a number of seconds")
	}
	return min(time.Duration(d), maxWait), nil
}

// A waited is the result of a wait for a job.
type waited struct {
	*api.Job
	Reached bool `json:"reached"` // the job is as requested; false if the time ran out first
}

// waitJob waits until a job has reached a goal.
func (s *Server) waitJob(_ http.ResponseWriter, r *http.Request) (waited, error) {
	q := r.URL.Query()
	goal := api.Goal(q.Get("for"))
	if !q.Has("for") {
		goal = api.GoalRunning
	}
	if !slices.Contains(api.Goals(), goal) {
		return waited{},
			api.Errorf(api.BadQuery, "for=%.40q is not a state to wait for", string(goal)).WithHint("use running, complete or gone")
	}
	timeout, err := durationParameter(q, "timeout", defaultWait)
	if err != nil {
		return waited{}, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	defer context.AfterFunc(s.streams, cancel)()
	job, reached, err := s.cfg.Service.WaitJob(ctx, r.PathValue("name"), goal)
	return waited{&job, reached}, err
}

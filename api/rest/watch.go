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

// headerRevision carries the revision, which changes whenever the state in the response changes. The revision is also the response's ETag,
// except for a single job, which has its own ETag.
const headerRevision = "Orch-Revision"

// watch handles a read that supports long polling. With If-None-Match and ?wait, it responds when the state changes, or with 304 on
// timeout. A job's ETag waits for a new version of the job. An Orch-Revision value also waits for status changes.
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
			tag, same, err = s.sameAs(w, r, known, last)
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

// sameAs returns the response's ETag at a revision, and reports whether the client's ETags in known are still current.
func (s *Server) sameAs(w http.ResponseWriter, r *http.Request, known []string, revision string) (tag string, same bool, err error) {
	tag = quoted(revision)
	same = slices.Contains(known, tag) || slices.Contains(known, "*")
	if r.Pattern != pathJob {
		return tag, same, nil
	}
	job, err := s.cfg.Service.Job(r.Context(), r.PathValue("name"))
	if err != nil {
		return "", false, err
	}
	tag = quoted(readerOf(w).ETag(job))
	return tag, same || slices.Contains(known, tag), nil
}

// jobOf returns the job that a request refers to, or "" if the request is not limited to one job.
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

// durationParameter parses a duration such as "30s", or a number of seconds. The result is capped at maxWait.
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

// A waited is the result of waiting for a job.
type waited struct {
	*api.Job
	Reached bool `json:"reached"` // whether the job reached the requested state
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

package rest

import (
	"net/http"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// history returns the versions of a job. Their ETags are keyed like the job's ETag.
func (s *Server) history(w http.ResponseWriter, r *http.Request) ([]api.Generation, error) {
	all, err := s.cfg.Service.History(r.Context(), pathName(r))
	if err != nil || api.CallerOf(r.Context()).Role == api.AdminRole {
		return all, err
	}
	job, err := s.cfg.Service.Job(r.Context(), pathName(r))
	if err != nil {
		return nil, err
	}
	return each(all, func(g api.Generation) api.Generation {
		job.ETag = g.ETag
		g.ETag = readerOf(w).ETag(job)
		return g
	}), nil
}

// generation returns a version of the job in the path, selected by number or by the ETag shown to the caller.
func (s *Server) generation(w http.ResponseWriter, r *http.Request, which string) (api.Job, error) {
	ctx := r.Context()
	name := pathName(r)
	if api.CallerOf(r.Context()).Role == api.AdminRole || !strings.Contains(which, "-") {
		return s.cfg.Service.Generation(ctx, name, which)
	}
	job, err := s.cfg.Service.Job(ctx, name)
	if err != nil {
		return job, err
	}
	all, err := s.cfg.Service.History(ctx, name)
	if err != nil {
		return api.Job{}, err
	}
	for _, g := range all {
		job.ETag = g.ETag
		if readerOf(w).ETag(job) == which {
			return s.cfg.Service.Generation(ctx, name, g.ETag)
		}
	}
	return api.Job{}, api.Errorf(api.JobNotFound, "this node has no version of job %s with the ETag %.40q",
		name, which).WithHint("to list versions, run: orch history %s", name)
}

func each[T any](list []T, show func(T) T) []T {
	out := make([]T, 0, len(list))
	for _, one := range list {
		out = append(out, show(one))
	}
	return out
}

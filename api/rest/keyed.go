package rest

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A job's template hash and ETag are derived from its environment variables, and a reader can see most of the other inputs. A reader could
// therefore use them to guess a weak password offline. Responses contain keyed hashes instead, which can still be compared and are the same
// on all nodes.

// A keyer replaces the job hashes in a response with keyed hashes, which cannot be used to guess environment variables. Admins get the
// stored hashes.
type keyer struct {
	who api.Token
	key string
}

// keyerOf returns the keyer for the caller of r.
func (s *Server) keyerOf(r *http.Request) keyer { return keyer{api.CallerOf(r.Context()), s.hashKey} }

// hash returns the keyed form of a stored hash, with the same length. The job name is an input, so that attackers cannot test passwords in
// a job of their own.
func (k keyer) hash(job, stored string) string {
	if k.who.Role == api.AdminRole {
		return stored
	}
	mac := hmac.New(sha256.New, []byte(k.key))
	fmt.Fprintf(mac, "orch hash\n%s\n%s", job, stored)
	sum := hex.EncodeToString(mac.Sum(nil))
	return sum[:min(len(stored), len(sum))]
}

// etag returns the ETag of j. Callers that may change j get the stored ETag, which they need for conditional writes.
func (k keyer) etag(j api.Job) string {
	if k.who.Has(j) {
		return j.ETag
	}
	generation, sum, ok := strings.Cut(j.ETag, "-")
	if !ok {
		return k.hash(j.Name, j.ETag)
	}
	return generation + "-" + k.hash(j.Name, sum)
}

func (k keyer) job(j api.Job) api.Job {
	j.Template, j.ETag = k.hash(j.Name, j.Template), k.etag(j)
	return j
}

func (k keyer) jobOrNil(j *api.Job) *api.Job {
	if j == nil {
		return nil
	}
	return new(k.job(*j))
}

func (k keyer) task(t api.Task) api.Task {
	t.TemplateHash = k.hash(t.Job, t.TemplateHash)
	if t.Serving != nil {
		t.Serving = new(*t.Serving)
		t.Serving.TemplateHash = k.hash(t.Job, t.Serving.TemplateHash)
	}
	return t
}

// apply returns the response body v with keyed hashes. It does not change v.
func (k keyer) apply(v any) any {
	switch v := v.(type) {
	case api.Job:
		return k.job(v)
	case []api.Job:
		return each(v, k.job)
	case api.Task:
		return k.task(v)
	case []api.Task:
		return each(v, k.task)
	case waited:
		v.Job = k.jobOrNil(v.Job)
		return v
	case problem:
		if v.Current != nil && v.Current.ETag != "" {
			v.Detail = strings.ReplaceAll(v.Detail, v.Current.ETag, k.etag(*v.Current))
		}
		v.Current = k.jobOrNil(v.Current)
		return v
	case api.Explanation:
		v.Job = k.job(v.Job)
		v.Tasks = each(v.Tasks, func(s api.TaskStory) api.TaskStory {
			s.Task = k.task(s.Task)
			return s
		})
		return v
	case []api.Aside:
		return each(v, func(a api.Aside) api.Aside {
			a.Spec = k.jobOrNil(a.Spec)
			return a
		})
	case []api.Container:
		return each(v, func(c api.Container) api.Container {
			c.Hash = k.hash(c.Job, c.Hash)
			return c
		})
	}
	return v
}

// history returns the versions of a job. Their ETags are keyed like the job's ETag.
func (s *Server) history(_ http.ResponseWriter, r *http.Request) ([]api.Generation, error) {
	all, err := s.cfg.Service.History(r.Context(), pathName(r))
	k := s.keyerOf(r)
	if err != nil || k.who.Role == api.AdminRole {
		return all, err
	}
	job, err := s.cfg.Service.Job(r.Context(), pathName(r))
	if err != nil {
		return nil, err
	}
	return each(all, func(g api.Generation) api.Generation {
		job.ETag = g.ETag
		g.ETag = k.etag(job)
		return g
	}), nil
}

// generation returns a version of the job in the path, selected by number or by the ETag shown to the caller.
func (s *Server) generation(r *http.Request, which string) (api.Job, error) {
	ctx := r.Context()
	name := pathName(r)
	k := s.keyerOf(r)
	if k.who.Role == api.AdminRole || !strings.Contains(which, "-") {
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
		if k.etag(job) == which {
			return s.cfg.Service.Generation(ctx, name, g.ETag)
		}
	}
	return api.Job{}, api.Errorf(api.JobNotFound, "this node has no version of job %s with the ETag %.40q",
		name, which).WithHint("to list versions, run: orch history %s", name)
}

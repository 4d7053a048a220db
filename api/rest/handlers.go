package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/exitae337/orchestergo/api"
)

// maxBack is the largest n in a request for an earlier auction. No node keeps more.
const maxBack = 10_000

func (s *Server) health(w http.ResponseWriter, r *http.Request) error {
	s.prove(w.Header(), r)
	return writeText(w, "ok\n")
}

func (s *Server) ready(w http.ResponseWriter, r *http.Request) error {
	err := s.cfg.Service.Ready(r.Context())
	var known *api.Error
	switch {
	case err == nil:
		return writeText(w, "ready\n")
	case errors.As(err, &known):
		return err
	}
	return api.Errorf(api.NotReady, "%s", err)
}

func (s *Server) job(w http.ResponseWriter, r *http.Request) (job api.Job, err error) {
	name := r.PathValue("name")
	if which := r.URL.Query().Get("generation"); which != "" {
		job, err = s.generation(r, which)
	} else {
		job, err = s.cfg.Service.Job(r.Context(), name)
	}
	if err == nil {
		setETag(w, job)
	}
	return job, err
}

// store reads a job from the body and stores it with do. With ?dry_run=true, it answers with a plan
// instead.
func (s *Server) store(w http.ResponseWriter, r *http.Request, do func(api.Service,
	context.Context, api.Job, api.WriteOptions) (api.Written, error)) error {
	job, o, err := s.readJob(w, r)
	if err != nil {
		return err
	}
	dry, err := boolParameter(r.URL.Query(), "dry_run")
	if err != nil {
		return err
	}
	if dry {
		planned, err := s.cfg.Service.Plan(r.Context(), job, r.Method == http.MethodPost, o)
		if err != nil {
			return err
		}
		setETag(w, planned)
		return writeJSON(w, http.StatusOK, planned)
	}
	wr, err := do(s.cfg.Service, r.Context(), job, o)
	if err != nil {
		return err
	}
	return writeWritten(w, wr)
}

// readJob reads a valid job and the conditions of the write. If there is a name in the path, the
// job gets that name, and the body can have no other.
func (s *Server) readJob(w http.ResponseWriter, r *http.Request) (api.Job, api.WriteOptions, error) {
	job, name := api.NewJob(), r.PathValue("name")
	job.Name = name
	o, err := writeOptions(r)
	if err != nil {
		return job, o, err
	}
	err = s.hintVersion(r, readJSON(w, r, &job))
	job = job.Spec()
	if err != nil {
		return job, o, mergeFaults(err, job.Validate())
	}
	if name != "" && job.Name != name {
		e := api.Errorf(api.Invalid, "the name in the body is %.80q, but the name in the path is %.80q", job.Name, name).
			WithHint("leave out the name in the body, or use the path of that job")
		e.Fields = []api.FieldError{{Pointer: "#/name", Detail: "must be the same as in the path, or left out"}}
		return job, o, e
	}
	return job, o, job.Validate()
}

// hintVersion adds the version of this node to an error about an unknown field, since other nodes
// may be newer and know the field.
func (s *Server) hintVersion(r *http.Request, err error) error {
	var e *api.Error
	if !errors.As(err, &e) || e.Code != api.UnknownField {
		return err
	}
	v, failed := s.cfg.Service.Version(r.Context())
	if failed != nil {
		return err
	}
	return e.WithHint("this node runs orch %s", v.Version)
}

// scaling is the body of a request to scale a job.
type scaling struct {
	Replicas *int `json:"replicas"`
}

// Validate returns an Invalid error if the number of replicas is missing or out of range.
func (b scaling) Validate() error {
	if n := b.Replicas; n != nil && *n >= 0 && *n <= api.MaxReplicas {
		return nil
	}
	e := api.Errorf(api.Invalid, "the request to scale is not valid")
	e.Fields = []api.FieldError{{Pointer: "#/replicas", Detail: fmt.Sprintf("is needed, from 0 to %d", api.MaxReplicas)}}
	return e
}

// readValid reads and validates a body.
func readValid[T validator](s *Server, w http.ResponseWriter, r *http.Request) (body T, err error) {
	if err := readJSON(w, r, &body); err != nil {
		return body, s.hintVersion(r, err)
	}
	return body, body.Validate()
}

func (s *Server) tasks(_ http.ResponseWriter, r *http.Request) ([]api.Task, error) {
	f, err := taskFilter(r)
	if err != nil {
		return nil, err
	}
	return s.cfg.Service.Tasks(r.Context(), f)
}

// tasksOfJob lists the tasks of one job, and fails if there is no such job.
func (s *Server) tasksOfJob(_ http.ResponseWriter, r *http.Request) ([]api.Task, error) {
	f, err := taskFilter(r)
	if err != nil {
		return nil, err
	}
	job, err := s.cfg.Service.Job(r.Context(), r.PathValue("name"))
	if err != nil {
		return nil, err
	}
	f.Job = job.Name
	return s.cfg.Service.Tasks(r.Context(), f)
}

// leaving is the body of a request to leave the cluster.
type leaving struct {
	Force bool `json:"force"`
}

func (s *Server) leave(w http.ResponseWriter, r *http.Request) (body leaving, err error) {
	if err := readJSON(w, r, &body); err != nil {
		return body, err
	}
	return body, s.cfg.Service.Leave(r.Context(), body.Force)
}

func (s *Server) auction(_ http.ResponseWriter, r *http.Request) (api.Sheet, error) {
	back := 0
	if n := r.URL.Query().Get("n"); n != "" {
		var err error
		back, err = strconv.Atoi(n)
		if err != nil || back < 0 || back > maxBack {
			return api.Sheet{}, api.Errorf(api.BadQuery, "n=%.40q is not a number from 0 to %d", n, maxBack)
		}
	}
	return s.cfg.Service.Auction(r.Context(), r.PathValue("id"), back)
}

func (s *Server) explain(_ http.ResponseWriter, r *http.Request) (api.Explanation, error) {
	name, err := jobOrTask(r)
	if err != nil {
		return api.Explanation{}, err
	}
	return s.cfg.Service.Explain(r.Context(), name)
}

// jobOrTask returns the job or the task in the path of r. It checks which of them it is, since the
// methods of api.Service that get it accept both.
func jobOrTask(r *http.Request) (string, error) {
	if id := r.PathValue("id"); id != "" {
		_, err := api.ParseTaskID(id)
		return id, err
	}
	name := r.PathValue("name")
	if !api.ValidJobName(name) {
		return "", api.Errorf(api.JobNotFound, "no job is named %.80q", name)
	}
	return name, nil
}

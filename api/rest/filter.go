package rest

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A jobFilter selects jobs from a list. Zero fields select all.
type jobFilter struct {
	kind   api.JobType
	status api.JobState
	labels []label
	after  string // only jobs whose names sort after this one
	limit  int    // how many jobs at most
}

// readJobFilter reads which jobs a request asks for.
func readJobFilter(q url.Values) (f jobFilter, err error) {
	f.kind, err = oneOf(q, "type", api.ServiceJob, api.BatchJob, api.GlobalJob)
	if err != nil {
		return f, err
	}
	f.status, err = oneOf(q, "status", api.JobStates()...)
	if err != nil {
		return f, err
	}
	f.labels, err = readLabels(q)
	if err != nil {
		return f, err
	}
	if q.Get("project") != "" {
		f.labels = append(f.labels, label{api.LabelProject, q.Get("project"), true})
	}
	f.after = q.Get("after")
	f.limit, err = limitParameter(q)
	return f, err
}

// apply returns the selected jobs, and whether there are more of them than the limit. The jobs must
// be sorted by name.
func (f jobFilter) apply(jobs []api.Job) (page []api.Job, more bool) {
	for _, j := range jobs {
		wanted := j.Name > f.after && (f.kind == "" || j.Type == f.kind) && matchesAll(f.labels, j.Labels) &&
			(f.status == "" || j.Status != nil && j.Status.State == f.status)
		if !wanted {
			continue
		}
		if f.limit > 0 && len(page) == f.limit {
			return page, true
		}
		page = append(page, j)
	}
	return page, false
}

// nextPage returns the header Link to the page that follows the job named last.
func nextPage(q url.Values, last string) string {
	q.Set("after", last)
	return "<" + pathJobs + "?" + q.Encode() + `>; rel="next"`
}

// A label that jobs or nodes must have.
type label struct {
	key, value string
	exact      bool // the value must match too
}

// readLabels reads the parameter label, which can occur several times.
func readLabels(q url.Values) ([]label, error) {
	var all []label
	for _, text := range q["label"] {
		key, value, err := api.ParseLabel(text)
		if err != nil {
			return nil, api.Errorf(api.BadQuery, "label=%.80q: %s", text, err).WithHint("write label=KEY or label=KEY=VALUE")
		}
		all = append(all, label{key, value, strings.Contains(text, "=")})
	}
	return all, nil
}

// matchesAll reports whether has contains all wanted labels.
func matchesAll(wanted []label, has map[string]string) bool {
	for _, l := range wanted {
		if value, ok := has[l.key]; !ok || l.exact && value != l.value {
			return false
		}
	}
	return true
}

// oneOf reads a parameter that must have one of these values, or be missing or empty.
func oneOf[T ~string](q url.Values, key string, values ...T) (T, error) {
	value := T(q.Get(key))
	if value == "" || slices.Contains(values, value) {
		return value, nil
	}
	names := make([]string, len(values))
	for i, v := range values {
		names[i] = string(v)
	}
	return "", api.Errorf(api.BadQuery, "%s=%.40q is not a known value%s", key, string(value), didYouMean(string(value), names)).
		WithHint("write one of %s", strings.Join(names, ", "))
}

func (s *Server) jobs(w http.ResponseWriter, r *http.Request) ([]api.Job, error) {
	q := r.URL.Query()
	f, err := readJobFilter(q)
	if err != nil {
		return nil, err
	}
	jobs, err := s.cfg.Service.Jobs(r.Context())
	if err != nil {
		return nil, err
	}
	page, more := f.apply(jobs)
	if more {
		w.Header().Set("Link", nextPage(q, page[len(page)-1].Name))
	}
	return page, nil
}

// services lists the services, or those of one project.
func (s *Server) services(_ http.ResponseWriter, r *http.Request) ([]api.NamedService, error) {
	all, err := s.cfg.Service.Services(r.Context())
	if project := r.URL.Query().Get("project"); project != "" {
		all = slices.DeleteFunc(all, func(one api.NamedService) bool { return cmp.Or(one.Project, api.DefaultProject) != project })
	}
	return all, err
}

// nodes lists the nodes that have the status and the labels in the query.
func (s *Server) nodes(_ http.ResponseWriter, r *http.Request) ([]api.Node, error) {
	q := r.URL.Query()
	status, err := oneOf(q, "status", api.NodeStarting, api.NodeReady, api.NodeRestarting, api.NodeDraining,
		api.NodeDrained, api.NodeFailed, api.NodeLeft)
	if err != nil {
		return nil, err
	}
	labels, err := readLabels(q)
	if err != nil {
		return nil, err
	}
	nodes, err := s.cfg.Service.Nodes(r.Context())
	return slices.DeleteFunc(nodes, func(n api.Node) bool {
		return status != "" && n.Status != status || !matchesAll(labels, n.Labels)
	}), err
}

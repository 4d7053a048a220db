package rest

import (
	"net/url"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/internal/redact"
)

// A jobFilter selects jobs from a list. Zero fields select all.
type jobFilter struct {
	kind   api.JobType
	status api.JobState
	labels []label
	after  string // only jobs whose names sort after this one
	limit  int    // maximum number of jobs
}

// readJobFilter parses the job filter in a query.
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

// selects reports whether j matches the filter, ignoring the limit. It matches the labels that the reader sees.
func (f jobFilter) selects(reader *redact.Reader, j api.Job) bool {
	hasType := f.kind == "" || j.Type == f.kind
	hasStatus := f.status == "" || j.Status != nil && j.Status.State == f.status
	return j.Name > f.after && hasType && hasStatus && matchesAll(f.labels, reader.Labels(j))
}

// apply returns the selected jobs, and whether there are more of them than the limit. The jobs must
// be sorted by name.
func (f jobFilter) apply(reader *redact.Reader, jobs []api.Job) (page []api.Job, more bool) {
	for _, j := range jobs {
		if !f.selects(reader, j) {
			continue
		}
		if f.limit > 0 && len(page) == f.limit {
			return page, true
		}
		page = append(page, j)
	}
	return page, false
}

// nextPage returns the Link header for the page after the job named last.
func nextPage(q url.Values, last string) string {
	q.Set("after", last)
	return "<" + pathJobs + "?" + q.Encode() + `>; rel="next"`
}

// A label that jobs or nodes must have.
type label struct {
	key, value string
	exact      bool // the value must match too
}

// readLabels parses the label parameter, which may be repeated.
func readLabels(q url.Values) ([]label, error) {
	var all []label
	for _, text := range q["label"] {
		key, value, err := api.ParseNodeLabel(text)
		if text == api.PoolLabel { // matches any pool
			key, err = text, nil
		}
		if err != nil {
			return nil, api.Errorf(api.BadQuery, "label=%.80q: %s", text, err).WithHint("use label=KEY or label=KEY=VALUE")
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
	names := texts(values)
	return "", api.Errorf(api.BadQuery, "%s=%.40q is not a known value%s", key, string(value), didYouMean(string(value), names)).
		WithHint("use one of %s", strings.Join(names, ", "))
}

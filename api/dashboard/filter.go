package dashboard

import (
	"context"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// A filter limits a view to one project, or to none.
type filter struct {
	View     string   // the parameter that names the view; "" for the cluster
	Project  string   // "" for all
	Projects []string // those to choose from
	Jobs     []api.Job

	names   map[string]bool // of Jobs
	colours jobColours      // of all jobs, so that they do not depend on the filter
}

// newFilter returns the filter that r asks for, with the jobs that pass it.
func (p *Page) newFilter(ctx context.Context, r request, view string) (*filter, error) {
	jobs, err := p.service.Jobs(ctx)
	if err != nil {
		return nil, err
	}
	f := &filter{View: view, Project: r.Get("project"), Projects: []string{r.Get("project")}, names: map[string]bool{}}
	f.colours = coloursOf(jobs)
	for _, j := range redacted(ctx, jobs) {
		f.Projects = append(f.Projects, j.Project())
		if f.Project == "" || j.Project() == f.Project {
			f.Jobs = append(f.Jobs, j)
			f.names[j.Name] = true
		}
	}
	f.Projects = slices.DeleteFunc(f.Projects, func(name string) bool { return name == "" })
	slices.Sort(f.Projects)
	f.Projects = slices.Compact(f.Projects)
	return f, nil
}

// passes reports whether something that belongs to these jobs is shown.
func (f *filter) passes(jobs ...string) bool {
	return f.Project == "" || slices.ContainsFunc(jobs, func(name string) bool { return f.names[name] })
}

// passesEvent reports whether e is about a job that is shown, or about no job.
func (f *filter) passesEvent(e api.Event) bool { return e.Job == "" || f.passes(e.Job) }

// passesAlert reports whether a is shown. Alerts about nodes and the cluster concern every project.
func (f *filter) passesAlert(a api.Alert) bool {
	if a.Project != "" && f.Project != "" {
		return a.Project == f.Project
	}
	return a.Job == "" || f.passes(a.Job)
}

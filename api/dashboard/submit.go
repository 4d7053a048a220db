package dashboard

import (
	"context"

	"github.com/exitae337/orchestergo/api"
)

// submitView is the form for a new job. The script sends the job to the HTTP API, which checks the
// viewer's rights.
type submitView struct {
	MaySubmit     bool
	MayUseProcess bool     // the process driver
	Projects      []string // the only ones that the viewer may choose; nil for an admin
	Project       string   // the preselected one
	Defaults      api.Job
}

func (p *Page) submit(ctx context.Context, r request) (view, error) {
	who := viewerOf(ctx)
	form := submitView{
		MaySubmit: who.maySubmit(), MayUseProcess: who.MayUse(api.Job{Driver: "process"}) == nil,
		Projects: who.Projects, Project: r.Get("project"), Defaults: api.NewJob(),
	}
	return view{Title: "Run a job", Tab: "jobs", Name: "submit.html", Data: form}, nil
}

package dashboard

import (
	"context"
	"net/url"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// jobView shows one job.
type jobView struct {
	jobRow
	Tasks    []api.TaskStory
	Omitted  int
	Refusals []api.RefusalGroup
	Versions []api.Generation
	Service  *api.NamedService
}

// CanRollBack reports whether the node that answers knows an earlier version.
func (j jobView) CanRollBack() bool {
	return slices.ContainsFunc(j.Versions, func(g api.Generation) bool { return g.State == "replaced" || g.State == "failed" })
}

func (p *Page) job(ctx context.Context, q url.Values) (view, error) {
	name := q.Get("job")
	story, err := p.service.Explain(ctx, name)
	if err != nil {
		return view{}, err
	}
	j := jobView{jobRow: jobRow{Job: story.Job}, Tasks: story.Tasks,
		Omitted: story.Omitted, Refusals: story.Refusals, Service: story.Service}
	var tasks []api.Task
	for _, t := range story.Tasks {
		tasks = append(tasks, t.Task)
	}
	j.Health, j.Sick = health(name, tasks)
	if j.Versions, err = p.service.History(ctx, name); err != nil {
		return view{}, err
	}
	return view{Title: name, Tab: "cluster", Name: "job.html", Data: j}, nil
}

// nodeView shows one node.
type nodeView struct {
	column
	Jobs []jobRow
}

func (p *Page) node(ctx context.Context, q url.Values) (view, error) {
	node, err := p.service.Node(ctx, q.Get("node"))
	if err != nil {
		return view{}, err
	}
	tasks, err := p.service.Tasks(ctx, api.TaskFilter{Node: string(node.ID)})
	if err != nil {
		return view{}, err
	}
	usage, err := p.service.Usage(ctx)
	return view{Title: node.Name, Tab: "cluster", Name: "node.html",
		Data: nodeView{column: columns([]api.Node{node}, tasks, usage)[0]}}, err
}

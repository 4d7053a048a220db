package dashboard

import (
	"context"
	"slices"
	"sync"

	"github.com/exitae337/orchestergo/api"
)

// jobView shows one job.
type jobView struct {
	jobRow
	Tasks    []taskRow
	Omitted  int
	Refusals []api.RefusalGroup
	Versions []version
	Runs     []run
	Last     *lastLines // of its first failing task; nil if none fails
	Uses     uses
	Volumes  []volume
	Domains  []domain
	Scaling  *api.Autoscaling // nil unless the job autoscales
}

// newJobView returns what the story of a job tells about it.
func newJobView(row jobRow, story api.Explanation) jobView {
	j := jobView{jobRow: row, Omitted: story.Omitted, Refusals: story.Refusals, Scaling: story.Autoscaling}
	for _, t := range story.Tasks {
		j.Tasks = append(j.Tasks, newTaskRow(t, row.Alerts))
	}
	return j
}

// MayRollBack reports whether there is a version to which the viewer may go back. The node chooses among them.
func (j jobView) MayRollBack() bool {
	return slices.ContainsFunc(j.Versions, func(v version) bool { return v.MayRoll })
}

// Canaries returns the job if its update waits to be promoted.
func (j jobView) Canaries() []canary { return canariesOf(j.Uses, j.jobRow) }

// HasUse reports whether the use of any task is known.
func (j jobView) HasUse() bool { return len(j.Uses.of) > 0 }

// HasHostPorts reports whether each task has ports of its own.
func (j jobView) HasHostPorts() bool { return len(j.HostPorts()) > 0 }

func (p *Page) job(ctx context.Context, r request) (view, error) {
	name := r.Get("job")
	story, err := fetch(ctx, p.service.Explain, name)
	if err != nil {
		return view{}, err
	}
	nodes, err := p.service.Nodes(ctx)
	if err != nil {
		return view{}, err
	}
	var tasks []api.Task
	for _, t := range story.Tasks {
		tasks = append(tasks, t.Task)
	}
	j := newJobView(newJobRow(story.Job, tasks, nodes, r.alerts.byJob()[story.Job.Name], viewerOf(ctx)), story)
	j.Tag = p.images(ctx)[story.Job.Name]
	versions, err := p.versionsOf(ctx, story.Job)
	if err != nil {
		return view{}, err
	}
	j.Versions = withoutRepeats(versions)
	j.Runs, err = p.runsOf(ctx, story.Job)
	if err != nil {
		return view{}, err
	}
	var asking sync.WaitGroup
	if i := slices.IndexFunc(j.Tasks, taskRow.failing); i >= 0 {
		asking.Go(func() { j.Last = p.lastLines(ctx, story.Job, story.Tasks[i]) })
	}
	asking.Go(func() { j.Volumes = p.volumesOf(ctx, story.Job, r.alerts) })
	asking.Go(func() { j.Domains = p.domainsOf(ctx, story.Job) })
	j.Uses = p.uses(ctx, api.StatsFilter{Names: []string{name}})
	asking.Wait()
	volumes := p.lazyVolumes(ctx)
	for i := range j.Tasks {
		t := &j.Tasks[i]
		t.noteSilence(nodes)
		t.FailoverAt = failoverTime(story.Job, t.Task, nodes, volumes)
		own := t.Task
		own.Ports = slices.DeleteFunc(slices.Clone(own.Ports), api.Port.Ingress)
		t.Use, t.Links = j.Uses.of[own.Attempt], taskPorts(own, nodes)
	}
	return view{Title: name, Tab: "jobs", Name: "job.html", Data: j}, nil
}

// nodeView shows one node.
type nodeView struct {
	column
	Alerts    alertList
	Uses      uses
	MayChange bool
	Loss      *forecast // nil if the node is already unreachable
}

// HasUse reports whether the use of any task is known.
func (n nodeView) HasUse() bool { return len(n.Uses.of) > 0 }

func (p *Page) node(ctx context.Context, r request) (view, error) {
	node, err := p.service.Node(ctx, r.Get("node"))
	if err != nil {
		return view{}, err
	}
	tasks, err := fetch(ctx, p.service.Tasks, api.TaskFilter{Node: string(node.ID)})
	if err != nil {
		return view{}, err
	}
	n := nodeView{MayChange: api.CallerOf(ctx).Role == api.AdminRole,
		Alerts: r.alerts.where(func(a api.Alert) bool { return a.Node == node.Name }).first(headlineAlerts)}
	var asking sync.WaitGroup
	if !node.Silent {
		asking.Go(func() { n.Uses = p.uses(ctx, api.StatsFilter{Node: string(node.ID)}) })
	}
	if !node.Silent && !(column{Node: node}).Away() {
		asking.Go(func() { n.Loss = p.forecast(ctx, node.ID) })
	}
	usage, err := p.usage(ctx)
	asking.Wait()
	nodes := []api.Node{node}
	n.column = columns(nodes, taskRows(tasks, nodes, r.alerts), usage, r.alerts)[0]
	for i := range n.Tasks {
		n.Tasks[i].Use = n.Uses.of[n.Tasks[i].Task.Attempt]
	}
	return view{Title: node.Name, Tab: "nodes", Name: "node.html", Data: n}, err
}

package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// clusterView shows where everything runs.
type clusterView struct {
	Alerts   alertList
	Nodes    []column
	Waiting  []taskRow // tasks without a node
	Projects []project
	Canaries []canary

	Incidents incidentList
	Colours   jobColours
	Search    string // the words that the jobs in Projects match
	Part      string // "jobs" or "nodes" if the view has only these

	Only       string // the project to which the view is limited, or ""
	Releases   []release
	NoReleases string // why those of Only are not known
}

// maxWaitingChips is how many of the tasks without a node are named. A queue can have thousands.
const maxWaitingChips = 24

// FirstWaiting returns the tasks without a node that get a chip.
func (c clusterView) FirstWaiting() []taskRow {
	return c.Waiting[:min(len(c.Waiting), maxWaitingChips)]
}

// HasSites reports whether any job has domains.
func (c clusterView) HasSites() bool {
	return c.any(func(j jobRow) bool { return len(j.Domains) > 0 })
}

// HasHealth reports whether any task has health checks.
func (c clusterView) HasHealth() bool { return c.any(func(j jobRow) bool { return j.Health != "" }) }

// HasPorts reports whether any job publishes ports.
func (c clusterView) HasPorts() bool {
	return c.any(func(j jobRow) bool { return len(j.Links) > 0 })
}

func (c clusterView) any(is func(jobRow) bool) bool {
	return slices.ContainsFunc(c.Projects, func(p project) bool { return slices.ContainsFunc(p.Jobs, is) })
}

// A column is a node with its tasks.
type column struct {
	api.Node
	Tasks   []taskRow
	Alerted bool       // an alert is about the node itself
	Usage   *api.Usage // nil if it is not known
}

// UsedCPUs is how much of the CPUs of the machine all its programs use.
func (c column) UsedCPUs() amount {
	u := c.Usage
	return amount{fmt.Sprintf("%.1f", float64(u.Used.CPUs)/1000), u.Has.CPUs.String(), percent(int64(u.Used.CPUs), int64(u.Has.CPUs))}
}

// UsedMemory is how much of the memory of the machine all its programs use, in GiB.
func (c column) UsedMemory() amount {
	u := c.Usage
	return amount{gibibytes(u.Used.Memory), gibibytes(u.Has.Memory), percent(int64(u.Used.Memory), int64(u.Has.Memory))}
}

// CPUs is how much of the CPUs is reserved.
func (c column) CPUs() amount {
	used := max(0, c.Capacity.CPUs-c.Free.CPUs)
	return amount{used.String(), c.Capacity.CPUs.String(), percent(int64(used), int64(c.Capacity.CPUs))}
}

// Memory is how much of the memory is reserved, in GiB.
func (c column) Memory() amount {
	used := max(0, c.Capacity.Memory-c.Free.Memory)
	return amount{gibibytes(used), gibibytes(c.Capacity.Memory), percent(int64(used), int64(c.Capacity.Memory))}
}

// UsedDisk is how much of the node's disk is in use, in GiB. The node has to have a Disk.
func (c column) UsedDisk() amount {
	used := c.Disk.Size - c.Disk.Free
	return amount{gibibytes(used), gibibytes(c.Disk.Size), percent(int64(used), int64(c.Disk.Size))}
}

// Away reports whether the node has failed or left, so that its free resources are not known.
func (c column) Away() bool { return c.Status == api.NodeFailed || c.Status == api.NodeLeft }

// Class returns the CSS class for the status of the node: "ok", "wait" or "bad".
func (c column) Class() string {
	switch {
	case c.Away():
		return "bad"
	case c.Status != api.NodeReady || c.Cordoned || len(c.Unusable) > 0 || c.Alerted || c.Silent:
		return "wait"
	}
	return "ok"
}

// Word returns the status of the node as the dashboard words it.
func (c column) Word() string {
	switch {
	case c.Status == api.NodeFailed:
		return c.Status.Word()
	case c.Silent:
		return "silent"
	case c.Status == api.NodeReady && c.Cordoned:
		return "cordoned"
	case c.Status == api.NodeReady && c.Alerted:
		return "needs attention"
	}
	return string(c.Status)
}

// An amount is how much of a resource is used or reserved, ready to be shown.
type amount struct {
	Used, All string
	Percent   float64
}

// A project is the jobs that belong together. The name is empty for jobs without one.
type project struct {
	Name string
	Jobs []jobRow
}

// Idle reports whether all jobs of the project are stopped.
func (p project) Idle() bool {
	return !slices.ContainsFunc(p.Jobs, func(j jobRow) bool { return j.Status != nil && j.Status.State != api.JobStopped })
}

// MayChange reports whether the viewer may change the jobs of the project.
func (p project) MayChange() bool { return p.Jobs[0].MayChange }

// MayRead reports whether the viewer may read the logs of the project.
func (p project) MayRead() bool { return p.Jobs[0].MayRead }

// cluster makes the dashboard's first view, with all nodes, tasks and jobs. That of one project has its releases too.
func (p *Page) cluster(ctx context.Context, r request) (view, error) {
	// What other nodes must answer comes first, so that the rest is current when the view is sent.
	usage, err := p.usage(ctx)
	if err != nil {
		return view{}, err
	}

	f, err := p.newFilter(ctx, r, "")
	if err != nil {
		return view{}, err
	}
	state, err := p.snapshot(ctx, f)
	if err != nil {
		return view{}, err
	}
	events, err := p.feed.read(ctx, p.service)
	if err != nil {
		return view{}, err
	}
	past := newReplay(events, state, f)

	rows := taskRows(state.tasks, state.nodes, r.alerts)
	for i := range rows {
		rows[i].Colour = f.colours[rows[i].Task.Job]
		rows[i].Origin = past.origin(rows[i].Task)
	}

	who := viewerOf(ctx)
	c := clusterView{
		Alerts:    r.alerts.where(f.passesAlert).first(headlineAlerts),
		Nodes:     columns(state.nodes, rows, usage, r.alerts),
		Projects:  projects(f.Jobs, state.tasks, state.nodes, r.alerts, p.images(ctx), who),
		Incidents: past.list(state.now.Add(-incidentShownFor), state.now, headlineIncidents, "", f),
		Only:      f.Project, Colours: f.colours, Search: r.Get("q"),
	}
	c.Canaries = p.canariesIn(ctx, c.Projects)
	c.Projects = search(c.Projects, c.Search)
	for _, t := range rows {
		if t.Task.Node == "" {
			c.Waiting = append(c.Waiting, t)
		}
	}
	if c.Only != "" {
		c.Releases, err = p.releasesOf(ctx, c.Only, f.Jobs)
		if err != nil {
			c.NoReleases = sentence(err.Error())
		}
		if len(f.Jobs)+len(c.Releases) == 0 {
			return view{}, api.Errorf(api.JobNotFound, "project %.80q not found", c.Only)
		}
	}
	return view{
		Title: cmp.Or(c.Only, "Cluster"), Tab: "cluster", Name: "cluster.html", Data: c, Filter: f, IsGrowing: c.Incidents.isGrowing(),
	}, nil
}

func (p *Page) jobList(ctx context.Context, r request) (view, error) {
	return p.clusterPart(ctx, r, "jobs", "Jobs")
}

func (p *Page) nodeList(ctx context.Context, r request) (view, error) {
	return p.clusterPart(ctx, r, "nodes", "Nodes")
}

// clusterPart makes a view with one section of the cluster's view, which alerts and incidents cannot push down.
func (p *Page) clusterPart(ctx context.Context, r request, part, title string) (view, error) {
	v, err := p.cluster(ctx, r)
	if err != nil {
		return v, err
	}

	c := v.Data.(clusterView)
	c.Part = part
	v.Filter.View = part
	return view{Title: title, Tab: part, Name: v.Name, Data: c, Filter: v.Filter}, nil
}

// search returns the projects with only those jobs that match all words of a query.
func search(all []project, query string) (found []project) {
	words := strings.Fields(strings.ToLower(query))
	if len(words) == 0 {
		return all
	}

	for _, p := range all {
		p.Jobs = slices.DeleteFunc(slices.Clone(p.Jobs), func(j jobRow) bool { return !j.matches(words) })
		if len(p.Jobs) > 0 {
			found = append(found, p)
		}
	}
	return found
}

// columns puts tasks under their nodes, which are sorted by name.
func columns(nodes []api.Node, tasks []taskRow, usage []api.Usage, alerts alertList) []column {
	var all []column
	for _, n := range nodes {
		c := column{Node: n, Alerted: slices.ContainsFunc(alerts.Rows, func(a alertRow) bool { return a.About == "node "+n.Name })}
		if i := slices.IndexFunc(usage, func(u api.Usage) bool { return u.Node == n.ID }); i >= 0 {
			c.Usage = &usage[i]
		}
		for _, t := range tasks {
			if t.Task.Node == n.ID {
				c.Tasks = append(c.Tasks, t)
			}
		}
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b column) int {
		return cmp.Or(compareNames(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return all
}

// compareNames puts n2 before n10.
func compareNames(a, b string) int {
	stem := func(s string) string { return strings.TrimRight(s, "0123456789") }
	if stem(a) == stem(b) {
		return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	}
	return cmp.Compare(a, b)
}

// projects sorts jobs into their projects. Jobs without one come first.
func projects(jobs []api.Job, tasks []api.Task, nodes []api.Node, alerts alertList, images map[string]image, who viewer) []project {
	tasksOf := map[string][]api.Task{}
	alertsOf := alerts.byJob()
	for _, t := range tasks {
		tasksOf[t.Job] = append(tasksOf[t.Job], t)
	}
	byName := map[string][]jobRow{}
	for _, j := range jobs {
		row := newJobRow(j, tasksOf[j.Name], nodes, alertsOf[j.Name], who)
		row.Tag = images[j.Name]
		byName[j.Project()] = append(byName[j.Project()], row)
	}
	var all []project
	for name, rows := range byName {
		all = append(all, project{name, rows})
	}
	slices.SortFunc(all, func(a, b project) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

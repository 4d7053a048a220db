package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// clusterView shows where everything runs.
type clusterView struct {
	Headline string
	Trouble  bool
	Alarms   []api.Alarm
	Nodes    []column
	Waiting  []api.Task // tasks without a node
	Projects []project
}

// HasHealth reports whether any task has health checks.
func (c clusterView) HasHealth() bool { return c.any(func(j jobRow) bool { return j.Health != "" }) }

// HasPorts reports whether any job publishes ports.
func (c clusterView) HasPorts() bool {
	return c.any(func(j jobRow) bool { return ports(j.Ports) != "" })
}

func (c clusterView) any(is func(jobRow) bool) bool {
	return slices.ContainsFunc(c.Projects, func(p project) bool { return slices.ContainsFunc(p.Jobs, is) })
}

// A column is a node with its tasks.
type column struct {
	api.Node
	Tasks []api.Task
	Usage *api.Usage // nil if it is not known
}

// UsedCPUs is how much of the CPUs of the machine all its programs use.
func (c column) UsedCPUs() amount {
	u := c.Usage
	return amount{fmt.Sprintf("%.1f", float64(u.Used.CPUs)/1000), u.Has.CPUs.String(), percent(int64(u.Used.CPUs), int64(u.Has.CPUs))}
}

// UsedMemory is how much of the memory of the machine all its programs use, in GiB.
func (c column) UsedMemory() amount {
	u := c.Usage
	return amount{gibibytes(u.Used.Memory), gibibytes(u.Has.Memory) + " GiB", percent(int64(u.Used.Memory), int64(u.Has.Memory))}
}

// CPUs is how much of the CPUs is reserved.
func (c column) CPUs() amount {
	used := c.Capacity.CPUs - c.Free.CPUs
	return amount{used.String(), c.Capacity.CPUs.String(), percent(int64(used), int64(c.Capacity.CPUs))}
}

// Memory is how much of the memory is reserved, in GiB.
func (c column) Memory() amount {
	used := c.Capacity.Memory - c.Free.Memory
	return amount{gibibytes(used), gibibytes(c.Capacity.Memory) + " GiB", percent(int64(used), int64(c.Capacity.Memory))}
}

// Away reports whether the node has failed or left, so that its free resources are not known.
func (c column) Away() bool { return c.Status == api.NodeFailed || c.Status == api.NodeLeft }

// Class returns the CSS class for the status of the node: "ok", "wait" or "bad".
func (c column) Class() string {
	switch {
	case c.Away():
		return "bad"
	case c.Status != api.NodeReady || c.Cordoned || len(c.Unusable) > 0:
		return "wait"
	}
	return "ok"
}

// Word returns the status of the node as the dashboard words it.
func (c column) Word() string {
	switch {
	case c.Status == api.NodeFailed:
		return "does not answer"
	case c.Status == api.NodeReady && c.Cordoned:
		return "cordoned"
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

// A jobRow is a job with the health of its tasks.
type jobRow struct {
	api.Job
	Health string // of its running tasks; empty if they have no checks
	Sick   bool
}

// Class returns the CSS class for the state of the job: "ok", "busy", "wait", "bad" or "off".
func (j jobRow) Class() string {
	switch {
	case j.Status == nil:
		return "off"
	case j.Status.State == api.JobDegraded, j.Status.State == api.JobFailed:
		return "bad"
	case j.Status.State == api.JobPending:
		return "wait"
	case j.Status.State == api.JobUpdating:
		return "busy"
	case j.Status.State == api.JobStopped, j.Status.State == api.JobScheduled:
		return "off"
	}
	return "ok"
}

// cluster makes the dashboard's first view, with all nodes, tasks and jobs.
func (p *Page) cluster(ctx context.Context, _ url.Values) (view, error) {
	nodes, err := p.service.Nodes(ctx)
	if err != nil {
		return view{}, err
	}
	jobs, err := p.service.Jobs(ctx)
	if err != nil {
		return view{}, err
	}
	tasks, err := p.service.Tasks(ctx, api.TaskFilter{})
	if err != nil {
		return view{}, err
	}
	usage, err := p.service.Usage(ctx)
	if err != nil {
		return view{}, err
	}
	c := clusterView{Nodes: columns(nodes, tasks, usage), Projects: projects(jobs, tasks)}
	for _, t := range tasks {
		if t.Node == "" {
			c.Waiting = append(c.Waiting, t)
		}
	}
	c.Headline, c.Trouble = headline(nodes, tasks)
	return view{Title: "Cluster", Tab: "cluster", Name: "cluster.html", Data: c}, nil
}

// columns puts tasks under their nodes, which are sorted by name.
func columns(nodes []api.Node, tasks []api.Task, usage []api.Usage) []column {
	var all []column
	for _, n := range nodes {
		c := column{Node: n}
		if i := slices.IndexFunc(usage, func(u api.Usage) bool { return u.Node == n.ID }); i >= 0 {
			c.Usage = &usage[i]
		}
		for _, t := range tasks {
			if t.Node == n.ID {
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
func projects(jobs []api.Job, tasks []api.Task) []project {
	byName := map[string][]jobRow{}
	for _, j := range jobs {
		row := jobRow{Job: j}
		row.Health, row.Sick = health(j.Name, tasks)
		byName[j.Project()] = append(byName[j.Project()], row)
	}
	var all []project
	for name, rows := range byName {
		all = append(all, project{name, rows})
	}
	slices.SortFunc(all, func(a, b project) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// health sums up the health of the tasks of a job.
func health(job string, tasks []api.Task) (text string, sick bool) {
	counts := map[string]int{}
	for _, t := range tasks {
		if t.Job == job && t.Health != "" {
			counts[t.Health]++
		}
	}
	switch {
	case len(counts) == 0:
		return "", false
	case counts["unhealthy"] > 0:
		return fmt.Sprintf("%d unhealthy", counts["unhealthy"]), true
	case counts["starting"] > 0:
		return fmt.Sprintf("%d starting", counts["starting"]), false
	}
	return "healthy", false
}

// headline says in one sentence whether all tasks run and all nodes answer.
func headline(nodes []api.Node, tasks []api.Task) (text string, trouble bool) {
	var away []string
	for _, n := range nodes {
		if n.Status == api.NodeFailed {
			away = append(away, n.Name)
		}
	}
	missing := 0
	for _, t := range tasks {
		if class := stateOf(t).Class; class == "bad" || class == "wait" {
			missing++
		}
	}
	switch {
	case len(tasks) == 0:
		text = "Nothing runs yet."
	case missing == 0 && len(tasks) == 1:
		text = "The only task runs."
	case missing == 0:
		text = fmt.Sprintf("All %d tasks run.", len(tasks))
	case missing == 1:
		text = fmt.Sprintf("1 of %s needs attention.", count(len(tasks), "task"))
	default:
		text = fmt.Sprintf("%d of %d tasks need attention.", missing, len(tasks))
	}
	switch len(away) {
	case 0:
	case 1:
		text += " " + away[0] + " does not answer."
	default:
		text += fmt.Sprintf(" %d nodes do not answer.", len(away))
	}
	return text, missing > 0 || len(away) > 0
}

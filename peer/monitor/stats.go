package monitor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	measureTime   = 3 * time.Second // for one driver to measure its containers once
	statsTime     = 2 * measureTime // for a node to answer, in addition to rpc.Timeout
	statsPerFrame = 500
)

// Stats asks the nodes what their tasks use, see api.Service. If ctx ends early, the nodes that have not answered are missing.
func (m *Monitor) Stats(ctx context.Context, f api.StatsFilter) (api.Stats, error) {
	w := m.state.View()
	nodes, req, err := whomToAsk(w, f)
	if err != nil {
		return api.Stats{}, err
	}

	out := api.Stats{Tasks: []api.TaskStats{}, Missing: []api.MissingStats{}}
	if f.Versions {
		out.Versions = m.versionStats(ctx, w, f, req)
		return out, nil
	}

	out.Canaries = withCanaries(w, f)
	var mu sync.Mutex // guards out
	var calls sync.WaitGroup
	for _, n := range nodes {
		name := w.NameOf(n.ID)
		calls.Go(func() {
			got, fault := m.statsOf(ctx, n, name, req)
			tasks := slices.DeleteFunc(got.Tasks, func(t api.TaskStats) bool { return !selects(f, t) })
			mu.Lock()
			defer mu.Unlock()
			out.Tasks = append(out.Tasks, tasks...)
			addRequests(out.Canaries, got.Canaries)
			if fault != "" {
				out.Missing = append(out.Missing, api.MissingStats{Node: n.ID, NodeName: name, Reason: fault})
			}
		})
	}
	calls.Wait()
	slices.SortFunc(out.Tasks, byAttempt)
	slices.SortFunc(out.Missing, func(a, b api.MissingStats) int {
		return cmp.Or(cmp.Compare(a.NodeName, b.NodeName), cmp.Compare(a.Node, b.Node))
	})
	return out, nil
}

// withCanaries returns an entry without requests for each job that f selects, and that has canaries and a domain.
func withCanaries(w *world.World, f api.StatsFilter) (out []api.CanaryStats) {
	for _, j := range w.Index.SortedJobs() {
		if j.HasCanaries() && len(j.Spec.Domains) > 0 && selects(f, api.TaskStats{Job: j.Spec.Name, Project: j.Spec.Project()}) {
			out = append(out, api.CanaryStats{Job: j.Spec.Name})
		}
	}
	return out
}

// addRequests adds what one node has counted to the sums of the same jobs.
func addRequests(sums, counted []api.CanaryStats) {
	for _, c := range counted {
		if i := slices.IndexFunc(sums, func(s api.CanaryStats) bool { return s.Job == c.Job }); i >= 0 {
			sums[i].Canary.Total += c.Canary.Total
			sums[i].Canary.Failed += c.Canary.Failed
			sums[i].Stable.Total += c.Stable.Total
			sums[i].Stable.Failed += c.Stable.Failed
		}
	}
}

// whomToAsk returns the members that may run tasks which f selects, alive or not, and what to ask them.
func whomToAsk(w *world.World, f api.StatsFilter) (nodes []*world.Node, req rpc.StatsRequest, _ error) {
	jobs, err := jobsNamed(w, f.Names)
	if err != nil {
		return nil, req, err
	}
	req.Jobs = slices.Clone(jobs)
	if len(jobs) == 0 && f.Project != "" {
		for _, j := range w.CurrentJobs() {
			if cmp.Or(j.Spec.Project(), api.DefaultProject) == f.Project {
				jobs = append(jobs, j.Spec.Name)
			}
		}
	}
	var only *world.Node
	if f.Node != "" {
		only, err = status.FindNode(w, f.Node)
		if err != nil {
			return nil, req, err
		}
	}
	all := len(f.Names) == 0 && f.Project == "" || len(withCanaries(w, f)) > 0 // any node may have passed on requests
	owners := ownersOf(w, jobs)
	for id, n := range w.Nodes {
		selected := only == nil || only.ID == id
		if !n.Left && selected && (all || owners[id]) {
			nodes = append(nodes, n)
		}
	}
	return nodes, req, nil
}

// jobsNamed returns the jobs that have these names, or tasks with these names, sorted. It fails if one does not exist.
func jobsNamed(w *world.World, names []string) (jobs []string, err error) {
	for _, name := range names {
		job, err := jobNamed(w, name)
		if err != nil {
			return nil, err
		}
		jobs = append(jobs, job)
	}
	slices.Sort(jobs)
	return slices.Compact(jobs), nil
}

// jobNamed returns the job that has this name, or a task with this name.
func jobNamed(w *world.World, name string) (string, error) {
	if api.ValidJobName(name) {
		_, err := status.FindJob(w, name, false)
		return name, err
	}
	id, err := api.ParseTaskID(name)
	if err != nil {
		return "", err
	}
	_, _, err = status.FindSlot(w, id, name)
	return id.Job, err
}

// ownersOf returns the nodes that have a task of one of the jobs which has not ended, or an earlier instance of one.
func ownersOf(w *world.World, jobs []string) map[api.NodeID]bool {
	owners := map[api.NodeID]bool{}
	for _, job := range jobs {
		for _, a := range w.Index.Slots.Get(job) {
			if !a.State.Final() {
				owners[a.Owner()] = true
			}
			if a.OldInstance != nil {
				owners[a.OldInstance.Node] = true
			}
		}
	}
	return owners
}

func selects(f api.StatsFilter, t api.TaskStats) bool {
	named := func(name string) bool { return name == t.Job || name == t.Task || name == t.Attempt }
	return (len(f.Names) == 0 || slices.ContainsFunc(f.Names, named)) &&
		(f.Project == "" || f.Project == cmp.Or(t.Project, api.DefaultProject))
}

func byAttempt(a, b api.TaskStats) int {
	if a.Job != b.Job {
		return cmp.Compare(a.Job, b.Job)
	}
	x, _ := api.ParseTaskID(a.Attempt) // what is no attempt comes first
	y, _ := api.ParseTaskID(b.Attempt)
	return cmp.Or(cmp.Compare(x.Index, y.Index), cmp.Compare(x.Epoch, y.Epoch), cmp.Compare(a.ContainerID, b.ContainerID))
}

// statsOf asks one node what its tasks use. Fault is a sentence that says why some or all are missing, or "".
func (m *Monitor) statsOf(ctx context.Context, n *world.Node, name string, req rpc.StatsRequest) (got api.Stats, fault string) {
	err := m.checkAlive(n, name)
	if err == nil {
		err = rpc.Stats.Allow(statsTime).Stream(ctx, m.state.RPC, n.ID, req, func(resp rpc.StatsResponse) error {
			got.Tasks = append(got.Tasks, resp.Tasks...)
			got.Canaries, fault = resp.Canaries, resp.Fault
			return nil
		})
	}
	switch {
	case err == nil:
		return got, fault
	case ctx.Err() != nil:
		return got, fmt.Sprintf("timed out waiting for node %s", name)
	case api.CodeOf(err) == api.NodeUnreachable:
		return got, err.Error()
	}
	return got, fmt.Sprintf("failed to get task statistics from node %s: %v", name, err)
}

// checkAlive fails with NodeUnreachable if n is another node that is not alive, so that nobody waits for it.
func (m *Monitor) checkAlive(n *world.Node, name string) error {
	if n.Alive || n.ID == m.state.ID {
		return nil
	}
	return api.Errorf(api.NodeUnreachable, "node %s is unreachable", name)
}

// serveStats sends what the tasks of this node use.
func (m *Monitor) serveStats(
	ctx context.Context, req rpc.StatsRequest, send func(rpc.StatsResponse) error,
) (last rpc.StatsResponse, _ error) {
	sample, err := m.tasks.Rates(ctx)
	if err != nil {
		return last, err
	}
	tasks := slices.DeleteFunc(showStats(m.state.View(), sample), func(t api.TaskStats) bool {
		return len(req.Jobs) > 0 && !slices.Contains(req.Jobs, t.Job)
	})
	for some := range slices.Chunk(tasks, statsPerFrame) {
		if err := send(rpc.StatsResponse{Tasks: some}); err != nil {
			return last, err
		}
	}
	last.Canaries = m.network.CanaryStats()
	if sample.Fault != nil {
		last.Fault = fmt.Sprintf("node %s cannot measure all its tasks: %v", m.cfg.Name, sample.Fault)
	}
	return last, nil
}

// showStats returns the tasks in a sample of this node as users see them.
func showStats(w *world.World, sample Sample) (out []api.TaskStats) {
	for _, t := range sample.Tasks {
		l := t.Container.Labels
		id, project := l.Task(), ""
		if j := w.Job(l.Job); j != nil {
			project = j.Spec.Project()
			if a := w.AssignmentOf(j.Slot(l.Slot)); a != nil && a.Owner() == w.Self && a.ReusedContainer == t.Container.ID {
				id.Epoch = a.RunEpoch() // the labels are those of the container's first attempt
			}
		}
		out = append(out, api.TaskStats{
			Task: id.Slot(), Attempt: id.String(), Job: l.Job, Project: project, Node: w.Self, NodeName: w.NodeName,
			ContainerID: t.Container.ID, CPUPercent: math.Round(100*t.CPUPercent) / 100, CPUSeconds: t.CPU.Seconds(),
			Memory: t.Memory, MemoryLimit: t.MemoryLimit, Reserved: l.Resources,
			Network: clone(t.Network), Disk: clone(t.Disk), PIDs: t.PIDs,
		})
	}
	return out
}

func clone[T any](v *T) *T {
	if v == nil {
		return nil
	}
	return new(*v)
}

// measureTasks has the drivers measure the containers that ran at the last tick. With an error it returns those that it has.
func (m *Monitor) measureTasks(ctx context.Context) ([]MeasuredTask, error) {
	return m.measureListed(ctx, m.state.Listing())
}

// measureListed is measureTasks for the running containers of a listing.
func (m *Monitor) measureListed(ctx context.Context, listing action.Listing) (tasks []MeasuredTask, fault error) {
	if listing.At.IsZero() {
		return nil, errors.New("the agent has just started")
	}
	running := map[string][]runtime.Container{}
	for _, c := range listing.Containers {
		if c.State == runtime.Running {
			running[c.Driver] = append(running[c.Driver], c.Container)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(m.state.Drivers)) {
		if listing.Unlisted[name] {
			fault = cmp.Or(fault, fmt.Errorf("driver %s failed to list containers", name))
		}
		if len(running[name]) == 0 {
			continue
		}
		d, ok := m.state.Drivers[name].(runtime.StatsDriver)
		if !ok {
			fault = cmp.Or(fault, fmt.Errorf("driver %s does not support statistics", name))
			continue
		}
		limited, cancel := context.WithTimeout(ctx, measureTime)
		measured, err := d.Stats(limited, running[name])
		if err != nil && limited.Err() != nil {
			err = fmt.Errorf("driver %s timed out after %s", name, measureTime)
		}
		cancel()
		fault = cmp.Or(fault, err)
		for _, c := range running[name] {
			if s, ok := measured[c.ID]; ok {
				tasks = append(tasks, MeasuredTask{Container: c, Stats: s})
			}
		}
	}
	return tasks, fault
}

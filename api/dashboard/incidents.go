package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

const (
	incidentShownFor  = 15 * time.Minute // on the cluster's view, after its repair
	headlineIncidents = 5                // the most on the cluster's view
	maxIncidents      = 50               // the most in the timeline
	maxNamedTasks     = 5                // in the sentence of an incident
	maxOriginName     = 8                // a longer name of a node would distort the width of a chip
)

// An incident is a period in which a node was unreachable or had lost a driver, and what became of
// its tasks.
type incident struct {
	Node      api.NodeID
	Name      string
	Noticed   time.Time
	Failed    time.Time // when the node was declared dead; zero if it was not
	Back      time.Time // zero if the node has not returned
	Removed   bool
	IsPartial bool // events are missing, so only the present state is reliable

	// IsolatedName names the serving node if it lost all other nodes at about the same time.
	IsolatedName string

	Replaced []time.Time // when each replacement on another node became ready
	Returned int         // how many tasks came back with the node instead
	Down     []downTask

	firstSign api.EventType
	firstLoss string          // a driver, or wholeNode
	lost      map[string]bool // the losses that still last
	victims   []*stay
}

// A downTask is a task that has not run since its node became unreachable.
type downTask struct {
	api.Task
	IsStarting bool // on another node
	FailoverAt time.Time
}

// hit makes a stay a victim of the incident.
func (in *incident) hit(s *stay) {
	s.end(latest(in.Noticed, s.from))
	s.hitBy = in
	in.victims = append(in.victims, s)
}

// ID identifies the incident in links.
func (in *incident) ID() string { return fmt.Sprintf("%s-%d", in.Node.Short(), in.Noticed.UnixMilli()) }

// IsOpen reports whether the node or one of its drivers is still missing.
func (in *incident) IsOpen() bool { return in.Back.IsZero() && !in.Removed }

// IsSuspected reports whether the incident is open, but its node has not been declared dead.
func (in *incident) IsSuspected() bool {
	return in.IsOpen() && in.Failed.IsZero() && in.firstSign != api.EventNodeFailed
}

// Verb says how the incident began.
func (in *incident) Verb() string {
	switch in.firstSign {
	case api.EventNodeSilent:
		return "went silent"
	case api.EventNodeRestarting:
		return "shut down"
	case api.EventAlarmDriver:
		return "lost its " + in.firstLoss + " driver"
	}
	return "became unreachable"
}

// RecoveryVerb says how the incident ended.
func (in *incident) RecoveryVerb() string {
	if in.firstLoss == wholeNode {
		return "returned"
	}
	return "recovered"
}

// After says how long after the beginning of the incident something happened.
func (in *incident) After(at time.Time) string {
	if !at.After(in.Noticed) {
		return "by then"
	}
	return "after " + seconds(at.Sub(in.Noticed).Seconds())
}

// ReplacedAfter says how long the replacements took, as a range if they differ by over a second.
func (in *incident) ReplacedAfter() string {
	first := latest(in.Noticed, slices.MinFunc(in.Replaced, time.Time.Compare))
	last := latest(in.Replaced...)
	if last.Sub(first) <= time.Second {
		return in.After(last)
	}
	return fmt.Sprintf("after %s to %s", seconds(first.Sub(in.Noticed).Seconds()), seconds(last.Sub(in.Noticed).Seconds()))
}

// Named returns those of the tasks that are down that the sentence names.
func (in *incident) Named() []downTask { return in.Down[:min(len(in.Down), maxNamedTasks)] }

// Unnamed returns how many more tasks are down.
func (in *incident) Unnamed() int { return len(in.Down) - len(in.Named()) }

// A badge is a state as a word, with the CSS class that colours it.
type badge struct{ Class, Word string }

// State returns how far the repair is.
func (in *incident) State() badge {
	isStuck := slices.ContainsFunc(in.Down, func(t downTask) bool { return !t.IsStarting })
	switch {
	case isStuck && in.IsSuspected():
		return badge{"wait", "Waiting"}
	case isStuck:
		return badge{"bad", count(len(in.Down), "task") + " down"}
	case len(in.Down) > 0:
		return badge{"busy", "Repairing"}
	case len(in.Replaced) > 0 || in.Returned > 0:
		return badge{"ok", "Repaired"}
	}
	return badge{"off", "Nothing to repair"}
}

// lastChange returns the time of the last step of the repair.
func (in *incident) lastChange() time.Time {
	steps := append([]time.Time{in.Noticed, in.Failed}, in.Replaced...)
	if in.Returned > 0 {
		steps = append(steps, in.Back)
	}
	return latest(steps...)
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// assessIncidents finds out what became of the victims that belong to the jobs of the state.
func (r *replay) assessIncidents(state snapshot) {
	tasks := map[taskKey]*api.Task{}
	for i, t := range state.tasks {
		tasks[taskKey{t.ID, t.Life}] = &state.tasks[i]
	}

	for _, in := range r.incidents {
		for _, s := range in.victims {
			in.assess(s, r.jobs[s.job], tasks[s.task], state)
		}
		slices.SortFunc(in.Down, func(a, b downTask) int { return compareNames(a.ID, b.ID) })

		for _, e := range r.isolations {
			if in.firstLoss == wholeNode && observedAt(e).Sub(in.Noticed).Abs() < relatedWithin {
				in.IsolatedName = r.names[e.Node]
			}
		}
	}

	// The restart of an agent is no incident as long as its tasks stay where they are.
	r.incidents = slices.DeleteFunc(r.incidents, func(in *incident) bool {
		hasMoved := slices.ContainsFunc(in.victims, func(s *stay) bool { return s.next != nil && s.next.node != s.node })
		return in.firstSign == api.EventNodeRestarting && in.Failed.IsZero() && !hasMoved
	})
	slices.SortStableFunc(r.incidents, func(a, b *incident) int { return a.Noticed.Compare(b.Noticed) })
}

// assess counts a victim as recovered, as down, or not at all if it needs no replacement. The job
// and the task are nil if they no longer exist.
func (in *incident) assess(victim *stay, job *api.Job, task *api.Task, state snapshot) {
	if job != nil && job.Type == api.GlobalJob {
		return
	}
	if s := victim.recovery(); s != nil {
		if s.node == in.Node {
			in.Returned++
		} else {
			in.Replaced = append(in.Replaced, s.ready)
		}
		return
	}

	if job == nil || task == nil || task.Desired == "stopped" || task.State == api.Complete {
		return
	}
	isStranded := task.Node == in.Node && in.Back.IsZero()
	isActive := !isStranded && task.State.Live() && task.Unknown == ""
	isReady := task.State == api.Running && cmp.Or(task.Health, "healthy") == "healthy"
	if isActive && isReady {
		in.IsPartial = true // the task has recovered, but no event says when
		return
	}
	in.Down = append(in.Down, downTask{Task: *task, IsStarting: isActive, FailoverAt: failoverTime(*job, *task, state.nodes, state.volumes)})
}

// recovery returns the first stay in which the task of a victim was ready again, or nil.
func (s *stay) recovery() *stay {
	for later := s.next; later != nil; later = later.next {
		// A node learns only on its return that a task was stopped in its absence.
		isLast := later.hasExited && later.next == nil
		wasStoppedOnReturn := isLast && later.node == s.node && later.until.Sub(later.from) < resumeLag
		if !later.ready.IsZero() && !wasStoppedOnReturn {
			return later
		}
	}
	return nil
}

// failoverTime returns the earliest time at which a task of a failed node may start elsewhere. It
// returns zero if the task is not waiting for its job's failover delay.
func failoverTime(job api.Job, task api.Task, nodes []api.Node, volumes func() []api.VolumeCopy) time.Time {
	staysWithData := task.Home != "" && job.Copies == 0
	neverMoves := staysWithData || job.Frozen() || job.Once() || job.Type == api.GlobalJob
	if neverMoves || job.FailoverAfter == 0 || !task.State.Live() {
		return time.Time{}
	}

	node := nodeOf(task, nodes)
	if node.Status != api.NodeFailed || node.SeenAt.IsZero() {
		return time.Time{}
	}
	for _, name := range job.BindingVolumes(task.Index) {
		if isOutOfReach(name, volumes(), nodes) {
			return time.Time{}
		}
	}
	return node.SeenAt.Add(time.Duration(job.FailoverAfter))
}

// isOutOfReach reports whether the named volume is listed, but no reachable node has the volume or a copy.
func isOutOfReach(name string, volumes []api.VolumeCopy, nodes []api.Node) bool {
	isListed := slices.ContainsFunc(volumes, func(v api.VolumeCopy) bool { return v.Name == name })
	return isListed && !slices.ContainsFunc(volumes, func(v api.VolumeCopy) bool {
		isUp := func(n api.Node) bool { return n.ID == v.Node && !column{Node: n}.Away() }
		return v.Name == name && (v.Shared || (v.Used || v.Copy) && slices.ContainsFunc(nodes, isUp))
	})
}

// nodeOf returns the node of a task, or the zero Node.
func nodeOf(task api.Task, nodes []api.Node) api.Node {
	for i := range nodes {
		if nodes[i].ID == task.Node {
			return nodes[i]
		}
	}
	return api.Node{}
}

// origin returns the tag of a task that an incident has recently moved, such as "spare", or "".
func (r *replay) origin(t api.Task) string {
	s := r.latest[taskKey{t.ID, t.Life}]
	if s == nil || s.previous == nil || s.previous.hitBy == nil {
		return ""
	}

	in := s.previous.hitBy
	switch {
	case t.Node == "" || t.Node == in.Node || r.now.Sub(s.from) > incidentShownFor:
		return ""
	case in.IsSuspected():
		return "spare"
	case len(in.Name) > maxOriginName:
		return "moved"
	}
	return "from " + in.Name
}

// An incidentList is the incidents of a view, newest first, with the chart of one of them.
type incidentList struct {
	Rows    []*incident
	Omitted int
	Missing int          // how many of their nodes, including the omitted ones, are still unreachable
	Chart   *repairChart // nil if there is nothing to draw
	Project string       // for links
}

// isGrowing reports whether the chart changes as time passes.
func (l incidentList) isGrowing() bool { return l.Chart != nil && l.Chart.IsGrowing }

// list returns at most limit incidents that went on between two times. Those with tasks that are
// still down come first. The chart shows the one with the ID chosen, or else the newest.
func (r *replay) list(from, until time.Time, limit int, chosen string, f *filter) incidentList {
	var unrepaired, others []*incident
	var drawn *incident
	for _, in := range slices.Backward(r.incidents) {
		isOver := len(in.Down) == 0 && in.lastChange().Before(from)
		isOutside := isOver || in.Noticed.After(until)
		switch {
		case isOutside && in.ID() != chosen:
			continue
		case len(in.Down) > 0:
			unrepaired = append(unrepaired, in)
		default:
			others = append(others, in)
		}
		if in.HasChart() && (drawn == nil || in.ID() == chosen) {
			drawn = in
		}
	}

	all := slices.Concat(unrepaired, others)
	l := incidentList{Rows: all[:min(len(all), limit)], Omitted: max(0, len(all)-limit), Project: f.Project}
	for _, in := range all {
		if in.IsOpen() && in.lost[wholeNode] {
			l.Missing++
		}
	}
	if drawn != nil {
		l.Chart = r.chart(drawn, f.colours)
	}
	return l
}

// snapshot reads the nodes, and the tasks that pass a filter.
func (p *Page) snapshot(ctx context.Context, f *filter) (snapshot, error) {
	now := time.Now()
	nodes, err := p.service.Nodes(ctx)
	if err != nil {
		return snapshot{}, err
	}
	tasks, err := fetch(ctx, p.service.Tasks, api.TaskFilter{})
	tasks = slices.DeleteFunc(tasks, func(t api.Task) bool { return !f.passes(t.Job) })
	return snapshot{now: now, nodes: nodes, jobs: f.Jobs, tasks: tasks, volumes: p.lazyVolumes(ctx)}, err
}

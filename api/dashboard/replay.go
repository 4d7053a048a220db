package dashboard

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// This file replays events to find where tasks ran, and which of them each node failure hit. All
// times are those of the serving node's clock, so clock skew between nodes distorts no duration.

// noticeLag is how much earlier than the serving node another node may notice a failure, and
// replace the tasks.
const noticeLag = 3 * time.Second

// resumeLag is how long after its return a node may still be restarting the tasks that it has kept.
const resumeLag = 30 * time.Second

// longAgo is when the stays began that are older than all events.
var longAgo = time.Unix(1, 0)

// wholeNode stands in for the name of a driver if the node itself is unreachable.
const wholeNode = ""

// A taskKey identifies a task. Life distinguishes the runs of a job, and jobs with the same name.
type taskKey struct {
	id   string
	life int64
}

// A stay is an uninterrupted period that an attempt of a task spent on its node.
type stay struct {
	task  taskKey
	job   string
	epoch uint64
	node  api.NodeID

	from      time.Time
	ready     time.Time // when it ran and, if it has a health check, passed it; zero if it never did
	until     time.Time // zero while it lasts
	isChecked bool      // ready is final, whatever later health checks report
	isResumed bool      // it is only assumed to run, because its node has returned
	hasExited bool      // it cannot continue when its node returns
	hitBy     *incident // the failure that ended it, or nil

	previous, next *stay // of the same task
}

// end ends the stay, unless it has ended before.
func (s *stay) end(at time.Time) { s.until = cmp.Or(s.until, at) }

// mayBeResuming reports whether the stay began with its node's return, and may have yet to restart.
func (s *stay) mayBeResuming(at time.Time) bool { return s.isResumed && at.Sub(s.from) < resumeLag }

// discountUncheckedSpares marks the earlier replacements of a task with a health check as never
// ready, if they were stopped before they passed it.
func (s *stay) discountUncheckedSpares() {
	for spare := s.previous; spare != nil && spare.previous != nil; spare = spare.previous {
		original := spare.previous
		if original.hitBy != nil && original.isChecked && !spare.isChecked {
			spare.ready = time.Time{}
		}
	}
}

// A replay is the recent past of a cluster.
type replay struct {
	now       time.Time
	stays     []*stay
	incidents []*incident // oldest first
	names     map[api.NodeID]string

	isolations []api.Event // the serving node lost all other nodes

	jobs   map[string]*api.Job
	latest map[taskKey]*stay
	ofJob  map[string][]*stay
	open   map[api.NodeID]*incident // those whose node has not returned
}

// A snapshot is the state of a cluster, read just after the time now.
type snapshot struct {
	now     time.Time
	nodes   []api.Node
	jobs    []api.Job
	tasks   []api.Task
	volumes func() []api.VolumeCopy
}

// newReplay replays the events that have led to a state. They may begin anywhere, and have gaps.
// Events that were observed at the same time must be in their original order.
func newReplay(events []api.Event, state snapshot, f *filter) *replay {
	r := &replay{
		now: state.now, names: map[api.NodeID]string{}, jobs: map[string]*api.Job{},
		latest: map[taskKey]*stay{}, ofJob: map[string][]*stay{}, open: map[api.NodeID]*incident{},
	}
	for i := range state.jobs {
		r.jobs[state.jobs[i].Name] = &state.jobs[i]
	}

	events = slices.DeleteFunc(slices.Clone(events), func(e api.Event) bool { return observedAt(e).After(state.now) || !f.passesEvent(e) })
	slices.SortStableFunc(events, func(a, b api.Event) int { return observedAt(a).Compare(observedAt(b)) })

	r.addEarlierStays(events, state.tasks)
	for _, e := range events {
		if e.Type == api.EventJobRemoved {
			r.removeJob(e.Job, observedAt(e))
		}
		if e.Node == "" {
			continue
		}
		r.names[e.Node] = short(e.NodeName, e.Node)
		switch {
		case e.Task != "":
			r.applyTaskEvent(e)
		case e.Type == api.EventNodeIsolated:
			r.isolations = append(r.isolations, e)
		case e.Type == api.EventAlarmDriver && e.Driver != "":
			r.noteLoss(e.Type, e.Node, e.Driver, observedAt(e))
		case e.Type == api.EventAlarmCleared && e.Driver != "":
			r.noteRecovery(e.Node, e.Driver, observedAt(e))
		default:
			r.applyNodeEvent(e.Type, e.Node, observedAt(e))
		}
	}

	r.reconcileNodes(state.nodes)
	r.reconcileTasks(state.tasks)
	r.assessIncidents(state)
	return r
}

// observedAt returns when the serving node learned of an event.
func observedAt(e api.Event) time.Time {
	if e.Type == api.EventNodeFailed {
		return e.Time // the serving node's own verdict, which precedes the tick that reports it
	}
	return cmp.Or(e.Seen, e.Time)
}

// addEarlierStays adds the attempts that were placed before the first event.
func (r *replay) addEarlierStays(events []api.Event, tasks []api.Task) {
	isKnown := map[taskKey]bool{}
	for _, e := range events {
		key := taskKey{e.Task, e.Life}
		if e.Task == "" || e.Node == "" || isKnown[key] {
			continue
		}
		isKnown[key] = true
		if e.Type != api.EventTaskPlaced {
			r.begin(stay{task: key, job: e.Job, epoch: e.Epoch, node: e.Node, from: longAgo, ready: longAgo, isChecked: true})
		}
	}

	for _, t := range tasks {
		key := taskKey{t.ID, t.Life}
		if !isKnown[key] && t.Node != "" && !t.State.Final() {
			r.begin(stay{task: key, job: t.Job, epoch: t.Epoch, node: t.Node, from: longAgo, ready: longAgo, isChecked: true})
		}
	}
}

// begin adds a stay as the latest of its task.
func (r *replay) begin(s stay) *stay {
	s.previous = r.latest[s.task]
	if s.previous != nil {
		s.previous.next = &s
	}
	r.latest[s.task] = &s
	r.stays = append(r.stays, &s)
	r.ofJob[s.job] = append(r.ofJob[s.job], &s)
	return &s
}

// removeJob ends the stays of a job, whose records may be deleted before its tasks have stopped.
func (r *replay) removeJob(job string, at time.Time) {
	for _, s := range r.ofJob[job] {
		s.end(at)
		s.hasExited = true
	}
	delete(r.ofJob, job)
}

func (r *replay) applyTaskEvent(e api.Event) {
	at, key := observedAt(e), taskKey{e.Task, e.Life}
	s := r.latest[key]
	if s == nil || s.epoch != e.Epoch || s.node != e.Node {
		s = r.begin(stay{task: key, job: e.Job, epoch: e.Epoch, node: e.Node, from: at})
	}

	switch e.Type {
	case api.EventTaskRunning:
		if s.ready.IsZero() || s.mayBeResuming(at) {
			s.ready = at
			s.isResumed = false
		}
	case api.EventTaskHealthy:
		if !s.isChecked {
			s.ready = at
			s.isChecked = true
		}
	case api.EventTaskComplete:
		s.ready = cmp.Or(s.ready, at) // a short task may never be reported as running
		fallthrough
	case api.EventTaskFailed, api.EventTaskStopped:
		s.end(at)
		s.hasExited = true
	}
}

func (r *replay) applyNodeEvent(what api.EventType, node api.NodeID, at time.Time) {
	switch what {
	case api.EventNodeSilent, api.EventNodeRestarting:
		r.noteLoss(what, node, wholeNode, at)
	case api.EventNodeFailed:
		in := r.noteLoss(what, node, wholeNode, at)
		in.Failed = cmp.Or(in.Failed, at)
	case api.EventNodeReady, api.EventNodeDraining, api.EventNodeDrained:
		r.noteRecovery(node, wholeNode, at)
	case api.EventNodeLeft:
		if in := r.open[node]; in != nil {
			in.Removed = true
			delete(r.open, node)
		}
	}
}

// noteLoss ends the stays that need a lost driver of a node, or all its stays for wholeNode. It
// returns the node's open incident, which may be new.
func (r *replay) noteLoss(what api.EventType, node api.NodeID, driver string, at time.Time) *incident {
	in := r.open[node]
	if in == nil {
		in = &incident{Node: node, Name: r.names[node], Noticed: at, firstSign: what, firstLoss: driver, lost: map[string]bool{}}
		r.open[node] = in
		r.incidents = append(r.incidents, in)
	}
	if in.lost[driver] {
		return in
	}
	in.lost[driver] = true

	for _, s := range r.stays {
		if s.node != node || !s.until.IsZero() {
			continue
		}
		if job := r.jobs[s.job]; driver != wholeNode && job != nil && job.Driver != driver {
			continue
		}
		wasJustReplaced := s.next != nil && s.next.node != node && at.Sub(s.next.from) < noticeLag
		if s.next == nil || wasJustReplaced {
			in.hit(s)
		}
	}
	return in
}

// noteRecovery notes that a node or one of its drivers is back. If nothing else is lost, the
// incident ends, and the tasks that were not replaced continue on the node.
func (r *replay) noteRecovery(node api.NodeID, driver string, at time.Time) {
	in := r.open[node]
	if in == nil {
		return
	}
	delete(in.lost, driver)
	if len(in.lost) > 0 {
		return
	}

	in.Back = at
	delete(r.open, node)

	for _, s := range in.victims {
		if s.next != nil || s.hasExited {
			continue
		}
		resumed := r.begin(stay{task: s.task, job: s.job, epoch: s.epoch, node: node, from: at, isChecked: s.isChecked, isResumed: true})
		if !s.ready.IsZero() {
			resumed.ready = at
		}
	}
}

// reconcileNodes corrects the incidents for the events that the serving node has missed or dropped.
func (r *replay) reconcileNodes(nodes []api.Node) {
	isMember := map[api.NodeID]bool{}
	for _, n := range nodes {
		r.names[n.ID] = short(n.Name, n.ID)
		isMember[n.ID] = n.Status != api.NodeLeft
		in := r.open[n.ID]
		isUp := n.Status == api.NodeReady || n.Status == api.NodeDraining || n.Status == api.NodeDrained

		switch {
		case n.Status == api.NodeFailed:
			r.applyNodeEvent(api.EventNodeFailed, n.ID, n.SeenAt)
			r.open[n.ID].IsPartial = in == nil
		case n.Silent:
			r.applyNodeEvent(api.EventNodeSilent, n.ID, r.now)
		case isUp && in != nil && len(n.Unusable) == 0:
			clear(in.lost)
			r.noteRecovery(n.ID, wholeNode, in.Noticed)
			in.IsPartial = true
		}
	}

	for node := range r.open {
		if !isMember[node] {
			r.applyNodeEvent(api.EventNodeLeft, node, r.now)
		}
	}
}

// reconcileTasks corrects the stays for what no event reports.
func (r *replay) reconcileTasks(tasks []api.Task) {
	for _, t := range tasks {
		s := r.latest[taskKey{t.ID, t.Life}]
		if s == nil || s.epoch != t.Epoch {
			continue
		}
		awaitsCheck := !s.isChecked && t.Health != "" && t.Health != "healthy"
		awaitsRestart := s.mayBeResuming(r.now) && s.until.IsZero() && t.State != api.Running
		if awaitsCheck || awaitsRestart {
			s.ready = time.Time{}
		}

		if t.Health != "" {
			s.discountUncheckedSpares()
		}

		// A node's last placements may arrive after the news of its failure.
		if in := r.open[s.node]; in != nil && s.hitBy == nil && t.State == api.Lost {
			s.ready = time.Time{}
			in.hit(s)
		}
	}

	// A superseded attempt stops once its successor is ready.
	for _, s := range slices.Backward(r.stays) {
		if s.next != nil {
			s.end(cmp.Or(s.next.ready, s.next.until))
		}
	}
}

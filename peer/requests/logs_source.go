package requests

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/state/events"
)

// This file finds the attempts whose logs a caller has asked for.

// logTask is an attempt whose logs are asked for or, without an id, a node whose logs are.
type logTask struct {
	id          api.TaskID
	incarnation int64
	state       api.TaskState
	run         string    // see runOf; "" if there is nothing to read
	log         string    // see logOf; "" if it is not known
	started     time.Time // when the run began, if log is set
	hasEnded    bool      // the log does not grow any more
	soon        bool      // it is about to run for the first time
	tail        *int      // replaces the caller's tail, which it shares with other attempts

	node          api.NodeID // on which it ran; "" if that is not known
	name          string     // of that node
	mayBeAnywhere bool       // its node is not known, or other nodes have copies
	alive         bool       // a node that may have its log is alive
	whyAbsent     *api.Error // why no node has its log; nil if alive is set, or its node is merely unreachable

	spare    bool // it is not a current attempt, so it is no fault if its log is gone
	excused  bool // its log is expected to be missing
	isResult bool // its log is the result of a batch task, which is wrong without its beginning
}

func (t logTask) slot() record.SlotKey {
	return record.SlotKey{Job: t.id.Job, Incarnation: t.incarnation, Slot: t.id.Index}
}

// isRequired reports whether the caller's logs are incomplete without those of t.
func (t logTask) isRequired() bool { return t.id.Job != "" && t.run != "" && !t.spare && !t.excused }

// taskLogs is the logCatalog of the output of some jobs and tasks, or of a project.
type taskLogs struct {
	server  *LogServer
	project string       // names are its jobs as of the last list, unless it is ""
	names   []api.TaskID // Index -1 is a whole job
	options api.LogOptions

	silentNodes sync.Map // the IDs of the nodes that have failed to respond
}

func (l *taskLogs) revision() string {
	if l.project != "" {
		return l.server.state.Revisions.Of("") // jobs may be added
	}
	var b strings.Builder
	for _, id := range l.names {
		b.WriteString(l.server.state.Revisions.Of(id.Job))
	}
	return b.String()
}

// follows is true unless the caller has named the attempt t by its epoch.
func (l *taskLogs) follows(t logTask) bool { return !slices.Contains(l.names, t.id) }

func (*taskLogs) newSince() time.Time { return time.Time{} }

func (*taskLogs) tooMany(n int) *api.Error {
	return api.Errorf(api.TooLarge, "only %d of %d running tasks can be followed at once: specify fewer tasks", maxSources, n)
}

func (l *taskLogs) list(ctx context.Context, strict bool) ([]logTask, bool, error) {
	s := l.server.state
	var found logList
	var err error
	s.Read(func(c *core.Core) { err = l.listIn(c.World(time.Now()), s.Tracker(c), strict, &found) })
	if err != nil {
		return nil, false, err
	}

	// Whoever follows the logs reads later attempts as they begin, so earlier ones matter only in the first list.
	if strict && len(found.pasts) > 0 && l.options.Tail != 0 {
		found.tasks = append(found.tasks, l.findEarlier(ctx, found.pasts, found.tasks)...)
		if l.options.Tail > 0 {
			l.shareTail(ctx, found.tasks)
		}
	}
	return found.tasks, found.more, nil
}

// listIn adds the attempts that a snapshot and its tracker know to the list.
func (l *taskLogs) listIn(w *world.World, tracker *events.Tracker, strict bool, out *logList) error {
	if l.project != "" {
		l.names = jobsOf(w, l.project)
		if len(l.names) == 0 && strict {
			return projectNotFound(l.project)
		}
	}

	for _, id := range l.names {
		j, keys, err := namedSlots(w, id)
		if err != nil && strict {
			return err
		}
		for _, k := range keys {
			if id.Epoch == 0 {
				l.addSlot(w, tracker, j, k, out)
				continue
			}

			if a := w.AssignmentOf(k); a == nil || a.RunEpoch() < id.Epoch {
				return api.Errorf(api.TaskNotFound, "attempt %s does not exist yet", id)
			}
			out.add(attemptLog(w, tracker, j, k, id.Epoch))
		}
	}
	return nil
}

// addSlot adds the logs that stand for a slot to the list.
func (l *taskLogs) addSlot(w *world.World, tracker *events.Tracker, j *record.Job, k record.SlotKey, out *logList) {
	isCurrentRun := k.Incarnation == j.Incarnation()
	if !isCurrentRun && !wantsEarlierRuns(j, l.options) {
		return
	}

	if isCurrentRun {
		l.addCurrent(w, tracker, j, k, out)
	} else if t := l.lastLog(w, j, k); t.run != "" && !isForgotten(w, t) {
		out.add(t)
	}

	wantsPast := !j.Lifecycle().Batch || l.options.Grep != ""
	if a := w.AssignmentOf(k); wantsPast && a != nil && a.RunEpoch() > 1 {
		out.addPast(k, slotPast{epoch: a.RunEpoch(), remembered: slices.Clone(tracker.EarlierAttempts(k))})
	}
}

// addCurrent adds the last attempt at a slot of the job's current run, or the one before if that has not begun.
func (l *taskLogs) addCurrent(w *world.World, tracker *events.Tracker, j *record.Job, k record.SlotKey, out *logList) {
	if w.WantsSlot(j, k.Slot) && w.Condition(j, k) != world.Done {
		out.more = true
	}

	t := l.lastLog(w, j, k)
	if t.run == "" {
		t = logBefore(w, tracker, j, k, t)
	}

	// An old instance is a current attempt for as long as it serves. Of a batch task, it would repeat the rows of the new one.
	if old := w.RunningOldInstance(j, k); old != nil && (!j.Lifecycle().Batch || t.run == "") {
		out.add(oldInstanceLog(w, k, old))
		if t.run == "" {
			return // an attempt that has not begun has no logs
		}
	}
	if t.run == "" || !isForgotten(w, t) {
		out.add(t)
	}
}

// isForgotten reports whether an attempt that is no longer current is on a node that has been gone for too long to be worth a note.
func isForgotten(w *world.World, t logTask) bool {
	return t.spare && !t.alive && !mayHaveLogs(w, t.node, w.AssignmentOf(t.slot()).FinishedAt)
}

// wantsEarlierRuns reports whether the logs of a batch job include its earlier runs. Without a schedule, they have done the same work as
// the current run, and would repeat its rows.
func wantsEarlierRuns(j *record.Job, o api.LogOptions) bool {
	endsBeforeThisRun := !o.Until.IsZero() && o.Until.Before(time.UnixMilli(j.Incarnation()))
	return j.Lifecycle().Scheduled || o.Grep != "" || endsBeforeThisRun
}

// lastLog returns the last attempt at a slot, and says how much the caller needs it.
func (l *taskLogs) lastLog(w *world.World, j *record.Job, k record.SlotKey) logTask {
	a := w.AssignmentOf(k)
	t := assignmentLog(w, j, k, a)

	isPaused := j.Stopped && !j.Lifecycle().Global && k.Slot < j.Replicas()
	t.spare = k.Incarnation != j.Incarnation() || !w.WantsSlot(j, k.Slot) && !isPaused

	// A service that exited days ago, or a migration among the other jobs of its project, must not fail every later request.
	isAmongOthers := len(l.names) > 1 && j.Spec.Project() != ""
	isExpired := t.hasEnded && hasExpired(w, a.FinishedAt)
	t.excused = t.whyAbsent != nil || isExpired && (!t.isResult || isAmongOthers)
	return t
}

func projectNotFound(name string) error {
	return api.Errorf(api.JobNotFound, "project %.80q not found", name).WithHint("to list projects, run: orch projects")
}

// A logList has each attempt once, in the order in which they were added.
type logList struct {
	tasks []logTask
	seen  map[attemptKey]bool
	pasts map[record.SlotKey]slotPast // the slots whose earlier attempts are wanted too
	more  bool                        // some task may run again
}

func (l *logList) add(t logTask) {
	if l.seen == nil {
		l.seen = map[attemptKey]bool{}
	}
	if !l.seen[t.attempt()] {
		l.seen[t.attempt()] = true
		l.tasks = append(l.tasks, t)
	}
}

func (l *logList) addPast(k record.SlotKey, past slotPast) {
	if l.pasts == nil {
		l.pasts = map[record.SlotKey]slotPast{}
	}
	l.pasts[k] = past
}

// jobsOf returns the jobs of a project, by name.
func jobsOf(w *world.World, project string) (all []api.TaskID) {
	for _, j := range w.CurrentJobs() {
		if j.Spec.Labels[api.LabelProject] == project {
			all = append(all, api.TaskID{Job: j.Spec.Name, Index: -1})
		}
	}
	return all
}

// namedSlots returns all slots of a job if the index of id is negative, or else one.
func namedSlots(w *world.World, id api.TaskID) (*record.Job, []record.SlotKey, error) {
	if id.Index < 0 {
		j := w.Job(id.Job)
		if j == nil || j.Removed {
			return nil, nil, world.JobNotFound(id.Job)
		}
		return j, status.SlotsToShow(w, j, true), nil
	}
	j, k, err := status.FindSlot(w, id, id.String())
	if err != nil {
		return nil, nil, err
	}
	keys := []record.SlotKey{k}
	if id.Epoch == 0 {
		keys = append(keys, status.EarlierRuns(w, j, id.Index)...)
	}
	return j, keys, nil
}

// assignmentLog returns the attempt in a slot's record, which may be nil.
func assignmentLog(w *world.World, j *record.Job, k record.SlotKey, a *record.Assignment) logTask {
	t := logTask{id: api.TaskID{Job: k.Job, Index: k.Slot}, incarnation: k.Incarnation, state: api.Pending, isResult: j.Lifecycle().Batch}
	if a == nil || !a.Accepted() {
		return t
	}

	t.id.Epoch = a.RunEpoch()
	t.state = a.State
	t.hasEnded = a.State.Final()
	t.node = a.Owner()
	t.name = w.NameOf(t.node)
	t.mayBeAnywhere = t.hasEnded && j.CopiesOutput()
	t.alive = t.mayBeAnywhere || w.Node(t.node).Alive
	if a.ContainerID != "" {
		t.run = runOf(t.node, a.ContainerID, a.StartedAt)
		t.log = logOf(t.node, a.ContainerID)
		t.started = a.StartedAt
	}
	if !record.KeepsLogs(j.SpecOfTask(a)) {
		t.alive = false
		t.whyAbsent = api.Errorf(api.LogsMissing, "the job's log driver is none")
	}
	return t
}

// attemptLog returns the attempt with the given epoch at a slot that has a record.
func attemptLog(w *world.World, tracker *events.Tracker, j *record.Job, k record.SlotKey, epoch uint64) logTask {
	if a := w.AssignmentOf(k); a.RunEpoch() == epoch && !a.AwaitsRerun() {
		t := assignmentLog(w, j, k, a)
		t.id.Epoch = epoch
		return t
	}

	t := assignmentLog(w, j, k, nil)
	t.id.Epoch = epoch
	t.run = t.id.String()
	for _, a := range tracker.EarlierAttempts(k) {
		if a.Epoch == epoch {
			t.node = a.Node
			t.name = w.NameOf(a.Node)
		}
	}
	t.mayBeAnywhere = t.node == "" || j.CopiesOutput()
	t.alive = t.mayBeAnywhere || w.Node(t.node).Alive
	return t
}

// logBefore returns the attempt before t, which has not run yet. What a task wrote before it crashed can so be read at any time. If
// there was none, it returns t.
func logBefore(w *world.World, tracker *events.Tracker, j *record.Job, k record.SlotKey, t logTask) logTask {
	a := w.AssignmentOf(k)
	if a == nil {
		t.soon = w.WantsSlot(j, k.Slot) && status.WhyWaits(w, j, k) == nil
		return t
	}

	last := a.RunEpoch() - 1
	if all := tracker.EarlierAttempts(k); len(all) > 0 {
		last = all[len(all)-1].Epoch
	}
	if last <= a.RerunAfter || last >= a.RunEpoch() {
		t.soon = a.State.Live() || a.AwaitsRerun()
		return t
	}

	before := attemptLog(w, tracker, j, k, last)
	before.spare = true
	return before
}

// oldInstanceLog returns the log of the old instance that still serves a slot while its next attempt starts.
func oldInstanceLog(w *world.World, k record.SlotKey, e *record.OldInstance) logTask {
	return logTask{
		id: api.TaskID{Job: k.Job, Index: k.Slot, Epoch: e.Epoch}, incarnation: k.Incarnation, state: api.Running,
		run: runOf(e.Node, e.ContainerID, e.StartedAt), log: logOf(e.Node, e.ContainerID), started: e.StartedAt,
		node: e.Node, name: w.NameOf(e.Node), alive: w.Node(e.Node).Alive,
	}
}

// runOf returns a name for one run of a task's program: one start of one container. It stays the same when another attempt follows.
func runOf(node api.NodeID, container string, started time.Time) string {
	return fmt.Sprint(logOf(node, container), " ", started.UnixNano())
}

// logOf returns a name for the log of a container. All runs of the container write to it.
func logOf(node api.NodeID, container string) string { return fmt.Sprint(node, " ", container) }

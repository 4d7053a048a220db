package requests

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/events"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/runtime"
)

// logHeartbeat is how often a node that serves a log sends an empty response, to show that it is alive.
const logHeartbeat = rpc.Timeout / 4

// searchHeartbeats is for how many heartbeats of a node that searches its log the lines of other nodes wait: 30 s.
const searchHeartbeats = int(30 * time.Second / logHeartbeat)

// logTask is an attempt whose logs are asked for or, without an id, a node whose request log is.
type logTask struct {
	id          api.TaskID
	incarnation int64
	state       api.TaskState
	run         string       // see runOf; "" if there is nothing to read
	log         string       // see logOf; "" if it is not known
	started     time.Time    // when the run began, if log is set
	nodes       []api.NodeID // that may have its logs
	name        string       // of the node, if it is known
	alive       bool         // one of them is alive
	spare       bool         // it is no fault if its logs are gone: it is not wanted any more, or the next attempt is about to run
	soon        bool         // it is about to run for the first time
}

// taskLogs is the logCatalog of the output of some jobs and tasks, or of a project.
type taskLogs struct {
	server  *LogServer
	project string       // names are its jobs as of the last list, unless it is ""
	names   []api.TaskID // Index -1 is a whole job
	options api.LogOptions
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

// read fails as soon as the job of t has left the projects of a deploy token. The logs of other jobs continue.
func (l *taskLogs) read(ctx context.Context, t logTask, o api.LogOptions, each func(*api.LogLine) error) error {
	who := api.CallerOf(ctx)
	if who.Role != api.DeployRole {
		return l.server.readLog(ctx, t, o, each)
	}

	checked := "" // the job's revision at the last check, since a snapshot costs too much for each line
	return l.server.readLog(ctx, t, o, func(line *api.LogLine) error {
		if revision := l.server.state.Revisions.Of(t.id.Job); revision != checked {
			checked = revision
			if j := l.server.state.View().Job(t.id.Job); j != nil && !j.Removed && !who.Has(j.Spec) {
				return who.MayHave(j.Spec)
			}
		}
		return each(line)
	})
}

// follows is true unless the caller has named the attempt t by its epoch.
func (l *taskLogs) follows(t logTask) bool { return !slices.Contains(l.names, t.id) }

func (*taskLogs) newSince() time.Time { return time.Time{} }

func (*taskLogs) tooMany(n int) *api.Error {
	return api.Errorf(api.TooLarge, "logs can be read from only %d of %d tasks at once: specify fewer tasks", maxSources, n)
}

func (l *taskLogs) list(strict bool) (tasks []logTask, more bool, err error) {
	s := l.server.state
	s.Read(func(c *core.Core) { tasks, more, err = l.listIn(c.World(time.Now()), s.Tracker(c), strict) })
	return tasks, more, err
}

// listIn is list with a snapshot, and the earlier attempts of slots that belong to it.
func (l *taskLogs) listIn(w *world.World, tracker *events.Tracker, strict bool) (_ []logTask, more bool, _ error) {
	if l.project != "" {
		l.names = jobsOf(w, l.project)
		if len(l.names) == 0 && strict {
			return nil, false, projectNotFound(l.project)
		}
	}
	var out logList
	var failed []logTask
	for _, id := range l.names {
		j, keys, err := namedSlots(w, id)
		if err != nil && strict {
			return nil, false, err
		}
		for _, k := range keys {
			t, err := findLogTask(w, tracker, j, k, id.Epoch)
			if err != nil {
				return nil, false, err
			}
			if k.Incarnation != j.Incarnation() { // an earlier run
				t.spare = true
				if t.run != "" {
					out.add(t)
				}
				continue
			}
			if id.Epoch != 0 {
				out.add(t)
				continue
			}
			current, err := currentLogs(w, tracker, j, k, t)
			if err != nil {
				return nil, false, err
			}
			out.add(current...)
			if w.WantsSlot(j, k.Slot) && w.Condition(j, k) != world.Done {
				more = true
			}
			if strict { // whoever follows the logs has read the attempts that fail later
				failed = append(failed, failedLogs(w, tracker, j, k, l.options)...)
			}
		}
	}
	for _, t := range failed {
		if len(out.tasks) < maxSources {
			out.add(t)
		}
	}
	return out.tasks, more, nil
}

func projectNotFound(name string) error {
	return api.Errorf(api.JobNotFound, "project %.80q not found", name).WithHint("to list projects, run: orch projects")
}

// A logList has each attempt once, in the order in which they were added.
type logList struct {
	tasks []logTask
	seen  map[attemptKey]bool
}

func (l *logList) add(more ...logTask) {
	if l.seen == nil {
		l.seen = map[attemptKey]bool{}
	}
	for _, t := range more {
		if !l.seen[t.attempt()] {
			l.seen[t.attempt()] = true
			l.tasks = append(l.tasks, t)
		}
	}
}

// currentLogs returns the logs that a slot stands for: that of its last attempt t, or of the one before if t has not
// begun, and that of an earlier instance which still serves.
func currentLogs(w *world.World, tracker *events.Tracker, j *record.Job, k record.SlotKey, t logTask) ([]logTask, error) {
	if t.run == "" {
		before, err := logTaskBefore(w, tracker, j, k, t)
		if err != nil {
			return nil, err
		}
		t = before
	}
	e := w.RunningOldInstance(j, k)
	switch {
	case e == nil:
		return []logTask{t}, nil
	case t.run == "": // an attempt that has not begun has no logs
		return []logTask{earlierLog(w, k, e)}, nil
	}
	return []logTask{t, earlierLog(w, k, e)}, nil
}

// failedLogs returns the failed attempts at a slot that are read besides the last attempt. A search has all that this node remembers.
// Otherwise it is only the latest, and only if the job was rolled back: then what runs does not show what went wrong.
func failedLogs(w *world.World, tracker *events.Tracker, j *record.Job, k record.SlotKey, o api.LogOptions) (out []logTask) {
	a := w.AssignmentOf(k)
	if a == nil || o.Tail == 0 || o.Grep == "" && j.Rollback == nil {
		return nil
	}
	var epochs []uint64
	for _, earlier := range tracker.EarlierAttempts(k) {
		if earlier.Ended == string(api.Failed) {
			epochs = append(epochs, earlier.Epoch)
		}
	}
	if o.Grep == "" {
		epochs = epochs[max(0, len(epochs)-1):]
	}
	// This node may have started since, or have heard of the next attempt before it heard of the failure.
	if j.Rollback != nil && j.Rollback.CausedBy(k) && a.Hash == j.Hash && a.RunEpoch() > 1 {
		epochs = append(epochs, a.RunEpoch()-1)
	}
	for _, epoch := range epochs {
		if t, err := findLogTask(w, tracker, j, k, epoch); err == nil && t.run != "" {
			t.spare = true
			out = append(out, t)
		}
	}
	return out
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

// findLogTask returns the last attempt at a slot or, if epoch is not 0, the one of that epoch.
func findLogTask(w *world.World, tracker *events.Tracker, j *record.Job, k record.SlotKey, epoch uint64) (logTask, error) {
	t := logTask{
		id: api.TaskID{Job: k.Job, Index: k.Slot, Epoch: epoch}, incarnation: k.Incarnation, state: api.Pending,
		spare: epoch == 0 && !w.WantsSlot(j, k.Slot),
	}
	a := w.AssignmentOf(k)
	switch {
	case epoch != 0 && (a == nil || a.RunEpoch() < epoch):
		return t, api.Errorf(api.TaskNotFound, "attempt %s does not exist yet", t.id)
	case a == nil || !a.Accepted():
		return t, nil
	case epoch == 0 || epoch == a.RunEpoch():
		t.id.Epoch = a.RunEpoch()
		t.state = a.State
		t.nodes = []api.NodeID{a.Owner()}
		if a.ContainerID != "" {
			t.run = runOf(a.Owner(), a.ContainerID, a.StartedAt)
			t.log = logOf(a.Owner(), a.ContainerID)
			t.started = a.StartedAt
		}
	default:
		t.run, t.nodes = t.id.String(), whoHad(w, tracker, k, epoch)
	}
	if len(t.nodes) == 1 {
		t.name = w.NameOf(t.nodes[0])
	}
	t.alive = slices.ContainsFunc(t.nodes, func(id api.NodeID) bool { return w.Node(id).Alive })
	return t, nil
}

// logTaskBefore returns the attempt before t, which has not run yet. What a task wrote before it crashed can so be read at any time. If
// there was none, it returns t.
func logTaskBefore(w *world.World, tracker *events.Tracker, j *record.Job, k record.SlotKey, t logTask) (logTask, error) {
	a := w.AssignmentOf(k)
	if a == nil {
		t.soon = w.WantsSlot(j, k.Slot) && status.WhyWaits(w, j, k) == nil
		return t, nil
	}
	last := a.RunEpoch() - 1
	if all := tracker.EarlierAttempts(k); len(all) > 0 {
		last = all[len(all)-1].Epoch
	}
	if last == 0 || last >= a.RunEpoch() {
		t.soon = a.State.Live()
		return t, nil
	}
	before, err := findLogTask(w, tracker, j, k, last)
	before.spare = true
	return before, err
}

// earlierLog returns the log of the old instance that still serves a slot while its next attempt starts.
func earlierLog(w *world.World, k record.SlotKey, e *record.OldInstance) logTask {
	return logTask{
		id: api.TaskID{Job: k.Job, Index: k.Slot, Epoch: e.Epoch}, incarnation: k.Incarnation, state: api.Running,
		run: runOf(e.Node, e.ContainerID, e.StartedAt), log: logOf(e.Node, e.ContainerID), started: e.StartedAt,
		nodes: []api.NodeID{e.Node}, name: w.NameOf(e.Node), alive: w.Node(e.Node).Alive,
	}
}

// runOf returns a name for one run of a task's program: one start of one container. It stays the same when another attempt follows.
func runOf(node api.NodeID, container string, started time.Time) string {
	return fmt.Sprint(logOf(node, container), " ", started.UnixNano())
}

// logOf returns a name for the log of a container. All runs of the container write to it.
func logOf(node api.NodeID, container string) string { return fmt.Sprint(node, " ", container) }

// whoHad returns the node of an earlier attempt or, if this node does not remember it, every live node.
func whoHad(w *world.World, tracker *events.Tracker, k record.SlotKey, epoch uint64) []api.NodeID {
	for _, a := range tracker.EarlierAttempts(k) {
		if a.Epoch == epoch {
			return []api.NodeID{a.Node}
		}
	}
	var all []api.NodeID
	for id, n := range w.Nodes {
		if n.Alive {
			all = append(all, id)
		}
	}
	slices.Sort(all)
	return all
}

// readLog calls each with the lines of one attempt, from the first of its nodes that has them. It
// calls each with nil if that node answers before it has a line, and while it searches what there is:
// then the lines of other nodes should wait, as they may be later ones.
func (ls *LogServer) readLog(ctx context.Context, t logTask, o api.LogOptions, each func(*api.LogLine) error) error {
	for _, node := range t.nodes {
		begun, silent := false, 0
		err := ls.readLogOf(ctx, node, t, o, func(l *api.LogLine) error {
			silent++
			if l != nil {
				silent = 0
			} else if begun && (o.Grep == "" || o.Follow || silent > searchHeartbeats) {
				return nil
			}
			begun = true
			return each(l)
		})
		if err == nil || begun || ctx.Err() != nil || len(t.nodes) == 1 {
			return err
		}
	}
	return api.Errorf(api.TaskNotFound, "no live node has logs of %s", t.id)
}

// serveLogs sends the log of one of this node's own attempts.
func (ls *LogServer) serveLogs(ctx context.Context, req rpc.LogsRequest, send func(rpc.LogsResponse) error) (rpc.LogsResponse, error) {
	return sendLines(ctx, req, ls.localLogs, send)
}

// sendLines sends the lines that read finds for req, with a heartbeat every logHeartbeat.
func sendLines[Req any](
	ctx context.Context, req Req, read func(context.Context, Req, func(api.LogLine) error) error, send func(rpc.LogsResponse) error,
) (rpc.LogsResponse, error) {
	ctx, cancel := context.WithCancel(ctx)
	// Sending is full while a response is sent, and stopped is closed after the last heartbeat.
	sending, stopped := make(chan struct{}, 1), make(chan struct{})
	defer func() {
		cancel()
		<-stopped
	}()
	sendOne := func(resp rpc.LogsResponse) error {
		select {
		case sending <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
		defer func() { <-sending }()
		return send(resp)
	}
	go func() {
		defer close(stopped)
		tick := time.NewTicker(logHeartbeat)
		defer tick.Stop()
		for ctx.Err() == nil {
			select {
			case <-ctx.Done():
			case <-tick.C:
				_ = sendOne(rpc.LogsResponse{}) // if this fails, the next line does too
			}
		}
	}()
	return rpc.LogsResponse{}, read(ctx, req, func(l api.LogLine) error { return sendOne(rpc.LogsResponse{Line: &l}) })
}

// localLogs reads the logs of one of this node's own containers.
func (ls *LogServer) localLogs(ctx context.Context, req rpc.LogsRequest, each func(api.LogLine) error) error {
	id := api.TaskID{Job: req.Job, Index: req.Slot, Epoch: req.Epoch}
	driver, container := ls.state.Container(record.SlotKey{Job: req.Job, Incarnation: req.Incarnation, Slot: req.Slot}, req.Epoch)
	if ls.state.Drivers[driver] == nil {
		return api.Errorf(api.TaskNotFound, "node %s no longer has logs of task %s", ls.state.Config.Name, id)
	}
	err := ls.state.Drivers[driver].Logs(ctx, container, req.Options, func(l api.LogLine) error {
		l.Task = id.Slot()
		l.Epoch = id.Epoch
		l.Node = ls.state.Config.Name
		return each(l)
	})
	if errors.Is(err, runtime.ErrNotFound) {
		return api.Errorf(api.TaskNotFound, "node %s no longer has logs of task %s", ls.state.Config.Name, id)
	}
	return err
}

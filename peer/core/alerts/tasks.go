package alerts

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	placeGrace  = 15 * time.Second // how long a task may be unplaced; enough for an auction, even by a fallback coordinator
	listenGrace = time.Minute      // how long a task without health checks may run before it listens
	minCrashes  = 3                // the number of consecutive crashes at which a task counts as crashing
	minRelapses = 3                // the same threshold for a task that runs steadily between crashes
	minCalm     = 30 * time.Second // a task that has crashed counts as crashing for at least this long after the last time
)

// jobTaskAlerts returns the alerts about the job's wanted tasks. Each task contributes at most one problem. Tasks with the same kind of
// problem share one alert, which describes the first task and states how many are affected.
func jobTaskAlerts(in Input, j *record.Job, queue *batchQueue) (out []api.Alert) {
	var counts []int // the number of affected tasks for each alert in out
	w, wanted := in.World, 0
	for i := range w.Wanted(j) {
		wanted++
		k := j.Slot(i)
		kind, since := problemOf(w, j, k)

		// Check for occasional crashes last. That alert lasts for hours and must not hide a worse problem.
		if a := w.Slots(k); kind == "" && relapses(w, j, a) {
			kind, since = api.AlertTaskCrashing, a.Crashes.First
		}

		// Skip healthy tasks, and batch tasks that are only waiting their turn.
		if kind == "" || kind == api.AlertTaskUnserved && queue.willServe(j, k) {
			continue
		}

		at := slices.IndexFunc(out, func(a api.Alert) bool { return a.Kind == kind })
		if at < 0 {
			out = append(out, newTaskAlert(in, j, k, kind, since))
			counts = append(counts, 1)
			continue
		}
		counts[at]++
		if since.Before(out[at].Since) {
			out[at].Since = since
		}
	}

	for i, n := range counts {
		if n > 1 {
			out[i].Message = reason.New(reason.WithTaskCount, out[i].Message, n).String()
		}
	}

	// A global job has no slots if no node is eligible to run it.
	if wanted == 0 && j.Lifecycle().Global && hasLasted(w, j.UpdatedAt, placeGrace) {
		return []api.Alert{newJobAlert(api.AlertTaskUnserved, j, j.UpdatedAt,
			reason.New(reason.JobHasNoEligibleNode, j.Spec.Name), reason.RunExplain)}
	}
	return out
}

// hasLasted reports whether at least the given duration has passed since the start time. A start time equally far in the future also
// counts, because it comes from a wrong clock, which must not hide an alert.
func hasLasted(w *world.World, start time.Time, d time.Duration) bool {
	return w.Now.Sub(start).Abs() >= d
}

// problemOf classifies the problem of a wanted slot as unserved, crashing or unhealthy, and returns when the problem began. The kind is ""
// if the slot needs no alert.
func problemOf(w *world.World, j *record.Job, k record.SlotKey) (kind api.AlertKind, since time.Time) {
	a := w.Slots(k)
	switch {
	case a == nil:
		// The slot has not been placed. This is handled below.
	case a.State == api.Complete, a.IsOver(j) && a.State != api.Failed, isRun(j) && hasFailed(w, j, a):
		// The task has finished normally, or belongs to a failed run, which is reported as an event.
		return "", since
	case a.IsOver(j):
		// The task has failed and will not be restarted.
		return api.AlertTaskUnserved, a.FinishedAt
	case !a.State.Final() && isGone(w, a):
		// The node is down, so the record is out of date. This is handled below. While a node merely restarts, its record is still trusted.
	case isOnUnresponsiveEngine(w, j, a):
		return api.AlertTaskUnserved, w.Node(a.Owner()).LostDrivers[j.Spec.Driver]
	case isCrashing(w, j, a):
		return api.AlertTaskCrashing, cmp.Or(a.Crashes.First, a.AcceptedAt)
	case a.State == api.Running && a.Health == runtime.Unhealthy && !earlierVersionServes(w, j, k):
		return api.AlertTaskUnhealthy, w.Changed(k)
	case a.State == api.Running && !earlierVersionServes(w, j, k):
		return problemOfRunning(w, j, a)
	}

	if since, ok := unservedSince(w, j, k); ok && hasLasted(w, since, placeGrace) && !waitsForOtherJob(w, j, k) {
		return api.AlertTaskUnserved, since
	}
	return "", since
}

// isGone reports whether the assignment's node is unreachable and is not expected back shortly.
func isGone(w *world.World, a *record.Assignment) bool {
	return w.Node(a.Owner()).PresenceAt(w.Now, 0) == world.Gone
}

// earlierVersionServes reports whether the slot is still served by an instance of a different job version, as during an update. An earlier
// instance of the same version, as after a move, does not count, because it is no better than the latest attempt.
func earlierVersionServes(w *world.World, j *record.Job, k record.SlotKey) bool {
	e := w.Earlier(j, k)
	return e != nil && e.Hash != j.HashFor(k.Slot)
}

// isOnUnresponsiveEngine reports whether the task is stuck on a live node whose engine has been unresponsive for a long time. This applies
// only to tasks that their data ties to the node, since other tasks have been started elsewhere by then.
func isOnUnresponsiveEngine(w *world.World, j *record.Job, a *record.Assignment) bool {
	engineLost := !a.State.Final() && w.Node(a.Owner()).Up() && w.WhyDriverLost(j, a) != nil
	return engineLost && !j.Lifecycle().Global && w.BoundNodes(j, a.Key) != nil
}

// problemOfRunning checks whether a task that is running on a live node nevertheless fails to serve, and returns the alert kind and start
// time if so. That is the case if the task has been paused for longer than a snapshot takes, or does not listen on the port behind its
// ingress ports or one of its domains.
func problemOfRunning(w *world.World, j *record.Job, a *record.Assignment) (kind api.AlertKind, since time.Time) {
	changed := w.Changed(a.Key)
	switch {
	case a.Paused() && hasLasted(w, changed, placeGrace+time.Duration(j.Spec.MaxPause)):
		return api.AlertTaskUnserved, changed
	case (unservedPort(j, a) != nil || unservedDomain(j, a) != nil) && hasLasted(w, a.StartedAt, listenGrace):
		return api.AlertTaskUnserved, latest(changed, a.StartedAt.Add(listenGrace))
	}
	return "", since
}

// unservedPort returns an ingress port of the job that the assignment's task should listen on but does not, or nil. It checks only tasks
// that run the current version, are otherwise ready, and have their own network namespace.
func unservedPort(j *record.Job, a *record.Assignment) (first *api.Port) {
	if a.Hash != j.Hash || !a.Good() || j.Spec.NetworkOf() != "" {
		return nil
	}

	// A port that an update is waiting for is always required.
	awaited := a.MissingPort(&j.Spec)
	if i := slices.IndexFunc(j.Spec.Ports, func(p api.Port) bool { return p.Ingress() && record.TargetOf(p) == awaited }); i >= 0 {
		return &j.Spec.Ports[i]
	}

	// Otherwise one open TCP port is enough, since many Compose files publish ports that only some configurations use.
	for i, p := range j.Spec.Ports {
		if !p.Ingress() || !record.IsTCP(p) {
			continue
		}
		if slices.Contains(record.ParsePorts(a.Listens), record.TargetOf(p)) {
			return nil
		}
		first = cmp.Or(first, &j.Spec.Ports[i])
	}
	return first
}

// isCrashing reports whether the assignment's task is in a crash loop.
//
// To count as recovered, a task must stay up for twice as long as its series of crashes lasted, within fixed bounds. A task that crashes
// every few minutes thus keeps its alert, while a task that only had to wait for its database recovers quickly.
func isCrashing(w *world.World, j *record.Job, a *record.Assignment) bool {
	crashes := a.Crashes
	switch {
	case !a.IsCurrent(j), a.State == api.Stopping, a.State == api.Stopped:
		return false
	case crashes.Count == 0 && w.Node(a.Owner()).Version != w.Node(w.Self).Version:
		// The node may run an earlier release, which does not record crashes. Use the failure and restart counters instead.
		return (a.Failures > 0 || a.Restarts >= minCrashes) && (a.State != api.Running || w.Now.Sub(a.StartedAt) < minCalm)
	case crashes.Count < minCrashes:
		return false
	}

	recoveryTime := min(max(2*crashes.Last.Sub(crashes.First), minCalm), record.SteadyAfter)

	// The counters distinguish a task that is still down after a crash from one that was merely moved.
	down := a.State != api.Running && a.StartedAt.Before(crashes.Last) && (a.Failures > 0 || a.Restarts > 0)
	return down || !hasLasted(w, crashes.Last, recoveryTime)
}

// relapses reports whether the task crashes several times a day while running steadily in between. To count as recovered, it must stay up
// for twice the longest interval between its crashes. The assignment may be nil.
func relapses(w *world.World, j *record.Job, a *record.Assignment) bool {
	if a == nil || !a.IsCurrent(j) || a.IsOver(j) || a.State == api.Complete || isRun(j) {
		return false
	}
	return a.Crashes.Relapses >= minRelapses && !hasLasted(w, a.Crashes.Last, 2*a.Crashes.LongestGap)
}

// unservedSince returns the time since which no task has served a wanted slot. It returns false if the slot is served, or if a live node is
// starting or stopping its task normally.
func unservedSince(w *world.World, j *record.Job, k record.SlotKey) (since time.Time, ok bool) {
	a := w.Slots(k)
	switch {
	case a == nil && j.Lifecycle().Global:
		// The slot of a global job cannot have been waiting for longer than its node has been up.
		return latest(j.UpdatedAt, w.Node(w.Holders(j, k).Nodes[0]).Since), true
	case a == nil:
		return j.UpdatedAt, true
	case w.Earlier(j, k) != nil:
		// The previous instance is still serving.
		return since, false
	case a.State.Final():
		return latest(a.FinishedAt, j.UpdatedAt), true
	}

	// A global job's task is not reported when its node is down, because the node's alert is enough.
	if n := w.Node(a.Owner()); !n.Up() {
		return n.AbsentSince, n.PresenceAt(w.Now, 0) == world.Gone && !j.Lifecycle().Global
	}
	return w.Changed(k), a.AwaitsDisk() || a.AwaitsQuorum() || a.AwaitsNetwork() || w.Condition(j, k) == world.Unserved
}

// waitsForOtherJob reports whether the slot is only waiting for another job: either for the task whose network it joins, or for the first
// copy of a volume that it reads. If that job has a problem, it gets its own alert.
func waitsForOtherJob(w *world.World, j *record.Job, k record.SlotKey) bool {
	if h := w.AbsentHolders(j, k); h != nil && h.Why.Is(reason.AwaitsNetworkOwner) {
		return true
	}
	return policy.Replicas(w).WhyNoReplica(j, k).Is(reason.ReplicaPending)
}

// newTaskAlert builds an alert of the given kind about one slot of the job.
func newTaskAlert(in Input, j *record.Job, k record.SlotKey, kind api.AlertKind, since time.Time) api.Alert {
	w := in.World
	a := w.Slots(k)
	message, command := describeTask(in, j, k, kind)
	if earlierVersionServes(w, j, k) {
		message = reason.New(reason.PreviousVersionRuns, message)
	}

	alert := newJobAlert(kind, j, since, message, reason.RunTasks)
	alert.Task = k.String()
	if a != nil && !a.State.Final() {
		alert.Node = w.NameOf(a.Owner())
	}
	alert.Command = command
	return alert
}

// describeTask returns the message and the suggested command for an alert of the given kind about the slot.
func describeTask(in Input, j *record.Job, k record.SlotKey, kind api.AlertKind) (*reason.Reason, string) {
	w := in.World
	a := w.Slots(k)
	logs := fmt.Sprintf(reason.RunLogs, k.Job)
	tasks := fmt.Sprintf(reason.RunTasks, k.Job)
	runs := a != nil && a.State == api.Running && !isGone(w, a)

	switch {
	case a == nil:
		// The slot has not been placed, so it is described as waiting below.
	case kind == api.AlertTaskCrashing:
		return describeCrashes(a)
	case kind == api.AlertTaskUnhealthy:
		// Suggest inspecting the task, because only the task has the output of the health check.
		return reason.New(reason.TaskUnhealthy, k), fmt.Sprintf(reason.RunInspect, k)
	case isOnUnresponsiveEngine(w, j, a):
		return reason.New(reason.TaskEngineUnresponsive, k, w.NameOf(a.Owner())), tasks
	case runs && a.Paused():
		return reason.New(reason.TaskPaused, k, w.NameOf(a.Owner())), fmt.Sprintf(reason.RunRestart, k)
	case runs && unservedPort(j, a) != nil:
		p := unservedPort(j, a)
		return reason.New(reason.TaskNotListening, k, record.TargetOf(*p), p.Published), reason.RunServices
	case runs && unservedDomain(j, a) != nil:
		d := unservedDomain(j, a)
		return reason.New(reason.DomainTargetNotListening, k, cmp.Or(d.Port, api.HTTPPort), d.Name+d.Path), reason.RunServices
	case a.IsOver(j):
		return withExit(reason.New(reason.TaskStaysDown, k, k.Job), a.Crashes), logs
	case !a.State.Final() && !w.Node(a.Owner()).Up() && waitsForItsNode(w, j, k):
		return reason.New(reason.TaskNodeUnreachable, k, w.NameOf(a.Owner()), describeOutlook(w, j, k)), tasks
	}
	return describeWaiting(in, j, k)
}

// describeCrashes returns the alert message and the suggested command for a crashing task. It distinguishes tasks that never start, tasks
// that crash occasionally, and crash loops.
func describeCrashes(a *record.Assignment) (*reason.Reason, string) {
	c, logs := a.Crashes, fmt.Sprintf(reason.RunLogs, a.Key.Job)
	switch {
	case !c.Ran && a.StartedAt.IsZero():
		return reason.New(reason.TaskNeverStarts, a.Key), fmt.Sprintf(reason.RunTasks, a.Key.Job)
	case c.Count < minCrashes && c.Relapses >= minRelapses:
		return withExit(reason.New(reason.TaskRelapses, a.Key, wholeMinutes(c.LongestGap)), c), logs
	}
	return withExit(reason.New(reason.TaskCrashes, a.Key), c), logs
}

// withExit extends the message with the exit code of the last crash and whether the task ran out of memory, if known.
func withExit(message *reason.Reason, c record.Crashes) *reason.Reason {
	switch {
	case c.OOM:
		return reason.New(reason.WithOOM, message, c.ExitCode)
	case c.ExitCode != 0:
		return reason.New(reason.WithExitCode, message, c.ExitCode)
	}
	return message
}

// describeWaiting returns the alert message and the suggested command for a slot that is not running on any node.
func describeWaiting(in Input, j *record.Job, k record.SlotKey) (*reason.Reason, string) {
	w, tasks := in.World, fmt.Sprintf(reason.RunTasks, k.Job)
	if j.Lifecycle().AtMostOnce && w.Condition(j, k) == world.Spent {
		return reason.New(reason.TaskWaits, k, reason.New(reason.NotRepeated, k.Job)), tasks
	}
	waits := reason.New(reason.TaskWaits, k, whyUnserved(in, j, k))
	if policy.Recovery(w).Awaited(j, k) != nil {
		return waits, tasks
	}
	return waits, fmt.Sprintf(reason.RunExplain, k.Job)
}

// waitsForItsNode reports whether the slot is waiting for its unreachable node to return, rather than being offered to other nodes.
func waitsForItsNode(w *world.World, j *record.Job, k record.SlotKey) bool {
	if w.Condition(j, k) == world.Undecided {
		return true
	}
	h := w.AbsentHolders(j, k)
	return h != nil && slices.Contains(h.Nodes, w.Slots(k).Owner())
}

// describeOutlook explains what will happen to the slot if its node remains unreachable: it fails over, stays, or moves after a delay.
func describeOutlook(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	switch {
	case w.AbsentHolders(j, k) != nil && w.BoundNodes(j, k) != nil && !j.Lifecycle().AtMostOnce:
		return cmp.Or(status.WhyNoFailoverYet(w, j, k), reason.New(reason.StaysWithData))
	case j.Lifecycle().AtMostOnce:
		return reason.New(reason.NotReplacedAtMostOnce)
	case j.Spec.Frozen():
		return reason.New(reason.StaysFrozen)
	}
	return reason.New(reason.MovesAfter, j.FailoverAfter())
}

// whyUnserved explains why the slot is not running. It uses only information that every node has, and not auction results, which only the
// job's coordinator knows.
func whyUnserved(in Input, j *record.Job, k record.SlotKey) *reason.Reason {
	w := in.World
	a, holders := w.Slots(k), w.AbsentHolders(j, k)
	if why := cmp.Or(w.WhyNoSecret(j), policy.Replicas(w).WhyNoReplica(j, k), whyLost(in, j, k), w.WhyDataMisplaced(j, k)); why != nil {
		return why
	}

	held := policy.GateAtHolder(w, j, k).FirstBlocking()
	switch {
	case policy.Recovery(w).Awaited(j, k) != nil:
		return reason.New(reason.DataAwaited)
	case a != nil && a.AwaitsDisk():
		return reason.New(reason.AwaitsMount, w.NameOf(a.Owner()))
	case a != nil && a.AwaitsQuorum():
		return reason.New(reason.AwaitsLease, w.NameOf(a.Owner()))
	case holders != nil && len(holders.Nodes) > 0 && !holders.Sidecar:
		return reason.New(reason.HolderUnreachable, holders.Why)
	case holders != nil:
		return holders.Why
	case held != nil:
		return held.Why
	case j.Lifecycle().AtMostOnce && !w.Node(j.Awarder.Node).IsAwarderOf(j):
		return reason.New(reason.AwaitsAwarder)
	case a != nil && a.State == api.Failed:
		return reason.New(reason.LastFailed)
	case lacksCapacity(w, j, k):
		return reason.New(reason.NoCapacity)
	}

	if n := awaitedNode(w, j, k); n != nil {
		return reason.New(reason.AwaitsNode, w.NameOf(n.ID))
	}
	return reason.New(reason.NoNodeAccepts)
}

// whyLost returns a reason if the primary of one of the slot's volumes is missing from its engine, or nil otherwise.
func whyLost(in Input, j *record.Job, k record.SlotKey) *reason.Reason {
	w := in.World
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if primary := w.PrimaryOf(name); primary != nil && isLost(in, primary) {
			return reason.New(reason.DataLostOn, w.NameOf(w.NodeOfVolume(primary)), name)
		}
	}
	return nil
}

// lacksCapacity reports whether capacity is all that keeps the slot from being placed: no node can take it now, but some node could if the
// job reserved no resources.
func lacksCapacity(w *world.World, j *record.Job, k record.SlotKey) bool {
	unreserved := *j
	unreserved.Spec.Resources = api.Resources{}
	return !capacity.Preemption(w).AnyHasCapacity(j, k) && capacity.Preemption(w).AnyHasCapacity(&unreserved, k)
}

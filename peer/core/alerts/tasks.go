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
	placeGrace  = 15 * time.Second // how long a task may be without a node: an auction, also one for which a lower rank steps in
	listenGrace = time.Minute      // how long a task without health checks may run before it listens
	minCrashes  = 3                // the crashes in a series from which on a task counts as crashing
	minRelapses = 3                // likewise for a task that runs steadily between its crashes
	minCalm     = 30 * time.Second // a task that has crashed counts as crashing for at least this long after the last time
)

// aboutTasks returns the alerts about the tasks that j wants now. Each task counts for one kind at most, and the alert of a kind
// describes the first such task.
func aboutTasks(in Input, j *record.Job, queue *batchQueue) (out []api.Alert) {
	var counts []int
	w, wanted := in.World, 0
	for i := range w.Wanted(j) {
		wanted++
		k := j.Slot(i)
		kind, since := troubleOf(w, j, k)
		if a := w.Slots(k); kind == "" && relapses(w, j, a) { // that lasts for hours, and must hide nothing worse
			kind, since = api.AlertTaskCrashing, a.Crashes.First
		}
		if kind == "" || kind == api.AlertTaskUnserved && queue.willServe(j, k) {
			continue
		}

		at := slices.IndexFunc(out, func(a api.Alert) bool { return a.Kind == kind })
		if at < 0 {
			out = append(out, ofTask(in, j, k, kind, since))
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
			out[i].Message = reason.New(reason.OthersToo, out[i].Message, n).String()
		}
	}

	if wanted == 0 && j.Lifecycle().Global && hasLasted(w, j.UpdatedAt, placeGrace) {
		return []api.Alert{ofJob(api.AlertTaskUnserved, j, j.UpdatedAt, reason.New(reason.JobNowhere, j.Spec.Name), reason.RunExplain)}
	}
	return out
}

// hasLasted reports whether d has passed since t. A time that far in the future counts too: it is from a wrong clock, which must not
// hide an alert.
func hasLasted(w *world.World, t time.Time, d time.Duration) bool { return w.Now.Sub(t).Abs() >= d }

// troubleOf returns what is wrong with the wanted slot k of j and since when, or "" if nothing is.
func troubleOf(w *world.World, j *record.Job, k record.SlotKey) (kind api.AlertKind, since time.Time) {
	a := w.Slots(k)
	switch {
	case a == nil:
	case a.State == api.Complete, a.IsOver(j) && a.State != api.Failed, isRun(j) && hasFailed(w, j, a):
		return "", since
	case a.IsOver(j):
		return api.AlertTaskUnserved, a.FinishedAt
	case !a.State.Final() && isGone(w, a): // its record is out of date; while its node restarts, the last word holds
	case isUnseen(w, j, a):
		return api.AlertTaskUnserved, w.Node(a.Owner()).LostDrivers[j.Spec.Driver]
	case isCrashing(w, j, a):
		return api.AlertTaskCrashing, cmp.Or(a.Crashes.First, a.AcceptedAt)
	case a.State == api.Running && a.Health == runtime.Unhealthy && !earlierVersionServes(w, j, k):
		return api.AlertTaskUnhealthy, w.Changed(k)
	case a.State == api.Running && !earlierVersionServes(w, j, k):
		return troubleOfRunning(w, j, a)
	}

	if since, ok := unservedSince(w, j, k); ok && hasLasted(w, since, placeGrace) && !waitsInOrder(w, j, k) {
		return api.AlertTaskUnserved, since
	}
	return "", since
}

// isGone reports whether the owner of a is away, and nobody expects it back in a moment.
func isGone(w *world.World, a *record.Assignment) bool {
	return w.Node(a.Owner()).PresenceAt(w.Now, 0) == world.Gone
}

// earlierVersionServes reports whether an instance of another version of j serves slot k, as during an update. One of the same version,
// as after a move, is no better than the latest attempt.
func earlierVersionServes(w *world.World, j *record.Job, k record.SlotKey) bool {
	e := w.Earlier(j, k)
	return e != nil && e.Hash != j.HashFor(k.Slot)
}

// isUnseen reports whether the attempt a is tied by its data to a live node whose engine has not answered for long. Other tasks have
// started elsewhere by then.
func isUnseen(w *world.World, j *record.Job, a *record.Assignment) bool {
	engineLost := !a.State.Final() && w.Node(a.Owner()).Up() && w.WhyDriverLost(j, a) != nil
	return engineLost && !j.Lifecycle().Global && w.BoundNodes(j, a.Key) != nil
}

// troubleOfRunning is troubleOf for the attempt a, which runs on a live node. It does not serve if it is paused for longer than a
// snapshot takes, or if no ingress port leads to it, or a domain does not.
func troubleOfRunning(w *world.World, j *record.Job, a *record.Assignment) (kind api.AlertKind, since time.Time) {
	changed := w.Changed(a.Key)
	switch {
	case a.Paused() && hasLasted(w, changed, placeGrace+time.Duration(j.Spec.MaxPause)):
		return api.AlertTaskUnserved, changed
	case (deadPort(j, a) != nil || deadDomain(j, a) != nil) && hasLasted(w, a.StartedAt, listenGrace):
		return api.AlertTaskUnserved, latest(changed, a.StartedAt.Add(listenGrace))
	}
	return "", since
}

// deadPort returns the first ingress port for TCP of j if the good attempt a listens on none of them, and otherwise nil. One open port is
// enough, since many Compose files publish ports that only some configurations use, unless an update waits for another.
func deadPort(j *record.Job, a *record.Assignment) (first *api.Port) {
	if a.Hash != j.Hash || !a.Good() || j.Spec.NetworkOf() != "" {
		return nil
	}

	owed := a.MissingPort(&j.Spec)
	if i := slices.IndexFunc(j.Spec.Ports, func(p api.Port) bool { return p.Ingress() && record.TargetOf(p) == owed }); i >= 0 {
		return &j.Spec.Ports[i]
	}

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

// isCrashing reports whether the task of the attempt a ends again and again.
//
// A task that runs again has to outlast twice the time for which it has crashed, within limits. So one that crashes every few minutes
// stays alerted, and one that only had to wait for its database is soon forgotten.
func isCrashing(w *world.World, j *record.Job, a *record.Assignment) bool {
	c := a.Crashes
	switch {
	case !a.IsCurrent(j), a.State == api.Stopping, a.State == api.Stopped:
		return false
	case c.Count == 0 && w.Node(a.Owner()).Version != w.Node(w.Self).Version: // an earlier release records no crashes
		return (a.Failures > 0 || a.Restarts >= minCrashes) && (a.State != api.Running || w.Now.Sub(a.StartedAt) < minCalm)
	case c.Count < minCrashes:
		return false
	}

	calm := min(max(2*c.Last.Sub(c.First), minCalm), record.SteadyAfter)
	down := a.State != api.Running && a.StartedAt.Before(c.Last) && (a.Failures > 0 || a.Restarts > 0) // not merely moved
	return down || !hasLasted(w, c.Last, calm)
}

// relapses reports whether the task of the attempt a, which may be nil, crashes several times a day. It has to outlast twice the longest
// time between two crashes.
func relapses(w *world.World, j *record.Job, a *record.Assignment) bool {
	if a == nil || !a.IsCurrent(j) || a.IsOver(j) || a.State == api.Complete || isRun(j) {
		return false
	}
	return a.Crashes.Relapses >= minRelapses && !hasLasted(w, a.Crashes.Last, 2*a.Crashes.LongestGap)
}

// unservedSince returns since when nothing has served the wanted slot k of j. It returns false if something does, or if a live node is
// starting or stopping its task in the usual way.
func unservedSince(w *world.World, j *record.Job, k record.SlotKey) (since time.Time, ok bool) {
	a := w.Slots(k)
	switch {
	case a == nil && j.Lifecycle().Global:
		return latest(j.UpdatedAt, w.Node(w.Holders(j, k).Nodes[0]).Since), true
	case a == nil:
		return j.UpdatedAt, true
	case w.Earlier(j, k) != nil:
		return since, false
	case a.State.Final():
		return latest(a.FinishedAt, j.UpdatedAt), true
	}

	if n := w.Node(a.Owner()); !n.Up() { // the task of a global job belongs to its node, whose alert says enough
		return n.AbsentSince, n.PresenceAt(w.Now, 0) == world.Gone && !j.Lifecycle().Global
	}
	return w.Changed(k), a.AwaitsDisk() || a.AwaitsQuorum() || a.AwaitsNetwork() || w.Condition(j, k) == world.Unserved
}

// waitsInOrder reports whether slot k of j waits for another job, which has an alert of its own if it is in trouble: for the task whose
// network it joins, or for the first replica of a volume that it reads.
func waitsInOrder(w *world.World, j *record.Job, k record.SlotKey) bool {
	if h := w.AbsentHolders(j, k); h != nil && h.Why.Is(reason.AwaitsNetworkOwner) {
		return true
	}
	return policy.Replicas(w).WhyNoReplica(j, k).Is(reason.ReplicaSoon)
}

// ofTask returns the alert of that kind about slot k of j.
func ofTask(in Input, j *record.Job, k record.SlotKey, kind api.AlertKind, since time.Time) api.Alert {
	w := in.World
	a := w.Slots(k)
	message, command := describeTask(in, j, k, kind)
	if earlierVersionServes(w, j, k) {
		message = reason.New(reason.EarlierServes, message)
	}

	alert := ofJob(kind, j, since, message, reason.RunTasks)
	alert.Task = k.String()
	if a != nil && !a.State.Final() {
		alert.Node = w.NameOf(a.Owner())
	}
	alert.Command = command
	return alert
}

// describeTask returns the sentence and the command of the alert of that kind about slot k of j.
func describeTask(in Input, j *record.Job, k record.SlotKey, kind api.AlertKind) (*reason.Reason, string) {
	w := in.World
	a := w.Slots(k)
	logs := fmt.Sprintf(reason.RunLogs, k.Job)
	tasks := fmt.Sprintf(reason.RunTasks, k.Job)
	runs := a != nil && a.State == api.Running && !isGone(w, a)
	switch {
	case a == nil:
	case kind == api.AlertTaskCrashing:
		return describeCrashes(a)
	case kind == api.AlertTaskUnhealthy: // only the task itself has the output of the check
		return reason.New(reason.TaskUnhealthy, k), fmt.Sprintf(reason.RunInspect, k)
	case isUnseen(w, j, a):
		return reason.New(reason.TaskUnseen, k, w.NameOf(a.Owner())), tasks
	case runs && a.Paused():
		return reason.New(reason.TaskPaused, k, w.NameOf(a.Owner())), fmt.Sprintf(reason.RunRestart, k)
	case runs && deadPort(j, a) != nil:
		p := deadPort(j, a)
		return reason.New(reason.TaskDeaf, k, record.TargetOf(*p), p.Published), reason.RunServices
	case runs && deadDomain(j, a) != nil:
		d := deadDomain(j, a)
		return reason.New(reason.TaskDeafToDomain, k, cmp.Or(d.Port, api.HTTPPort), d.Name+d.Path), reason.RunServices
	case a.IsOver(j):
		return withExit(reason.New(reason.TaskOver, k, k.Job), a.Crashes), logs
	case !a.State.Final() && !w.Node(a.Owner()).Up() && isHeld(w, j, k):
		return reason.New(reason.TaskAway, k, w.NameOf(a.Owner()), whatFollows(w, j, k)), tasks
	}
	return describeWaiting(in, j, k)
}

// describeCrashes is [describeTask] for the attempt a, whose task is crashing.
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

// withExit adds to a sentence how the last of the crashes has ended, if that is known.
func withExit(message *reason.Reason, c record.Crashes) *reason.Reason {
	switch {
	case c.OOM:
		return reason.New(reason.WithOOM, message, c.ExitCode)
	case c.ExitCode != 0:
		return reason.New(reason.WithExitCode, message, c.ExitCode)
	}
	return message
}

// describeWaiting is [describeTask] for a slot that no node runs.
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

// isHeld reports whether slot k of j waits for its absent owner, as opposed to being on offer to other nodes.
func isHeld(w *world.World, j *record.Job, k record.SlotKey) bool {
	if w.Condition(j, k) == world.Undecided {
		return true
	}
	h := w.AbsentHolders(j, k)
	return h != nil && slices.Contains(h.Nodes, w.Slots(k).Owner())
}

// whatFollows says what becomes of slot k of j while its owner stays away.
func whatFollows(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	switch {
	case w.AbsentHolders(j, k) != nil && w.BoundNodes(j, k) != nil && !j.Lifecycle().AtMostOnce:
		return cmp.Or(status.WhyNoFailoverYet(w, j, k), reason.New(reason.StaysWithData))
	case j.Lifecycle().AtMostOnce:
		return reason.New(reason.StaysPut)
	case j.Spec.Frozen():
		return reason.New(reason.StaysFrozen)
	}
	return reason.New(reason.MovesAfter, j.FailoverAfter())
}

// whyUnserved says why slot k of j does not run. It goes by what all nodes know, and not by the auctions, which only the coordinator has.
func whyUnserved(in Input, j *record.Job, k record.SlotKey) *reason.Reason {
	w := in.World
	a, h := w.Slots(k), w.AbsentHolders(j, k)
	if why := cmp.Or(w.WhyNoSecret(j), policy.Replicas(w).WhyNoReplica(j, k), whyLost(in, j, k), w.WhyDataMisplaced(j, k)); why != nil {
		return why
	}

	held := policy.GateAtHome(w, j, k).Held()
	switch {
	case policy.Recovery(w).Awaited(j, k) != nil:
		return reason.New(reason.DataAwaited)
	case a != nil && a.AwaitsDisk():
		return reason.New(reason.AwaitsMount, w.NameOf(a.Owner()))
	case a != nil && a.AwaitsQuorum():
		return reason.New(reason.AwaitsLease, w.NameOf(a.Owner()))
	case h != nil && len(h.Nodes) > 0 && !h.Sidecar:
		return reason.New(reason.HolderAway, h.Why)
	case h != nil:
		return h.Why
	case held != nil:
		return held.Why
	case j.Lifecycle().AtMostOnce && !w.Node(j.Awarder.Node).IsAwarderOf(j):
		return reason.New(reason.AwaitsAwarder)
	case a != nil && a.State == api.Failed:
		return reason.New(reason.LastFailed)
	case lacksRoom(w, j, k):
		return reason.New(reason.NoRoom)
	}

	if n := awaitedNode(w, j, k); n != nil {
		return reason.New(reason.AwaitsNode, w.NameOf(n.ID))
	}
	return reason.New(reason.NoneTakes)
}

// whyLost says that a volume of slot k of j is gone from the engine of its primary, or returns nil.
func whyLost(in Input, j *record.Job, k record.SlotKey) *reason.Reason {
	w := in.World
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if primary := w.PrimaryOf(name); primary != nil && isLost(in, primary) {
			return reason.New(reason.DataLostOn, w.NameOf(w.NodeOfVolume(primary)), name)
		}
	}
	return nil
}

// lacksRoom reports whether some node could take slot k of j if its tasks needed no resources, and none can as it is.
func lacksRoom(w *world.World, j *record.Job, k record.SlotKey) bool {
	small := *j
	small.Spec.Resources = api.Resources{}
	return !capacity.Preemption(w).AnyHasRoom(j, k) && capacity.Preemption(w).AnyHasRoom(&small, k)
}

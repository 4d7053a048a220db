package alerts

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// newTaskAlert builds the alert about a problem of one task.
func newTaskAlert(in Input, job *record.Job, slot record.SlotKey, problem *taskProblem) api.Alert {
	w := in.World
	message, command := describeTask(in, job, slot, problem.kind)
	if earlierVersionServes(w, job, slot) {
		message = reason.New(reason.PreviousVersionRuns, message)
	}

	alert := jobAlertWithCommand(problem.kind, job, problem.since, message, command)
	alert.Task = slot.String()

	task := w.AssignmentOf(slot)
	if task != nil && !task.State.Final() {
		alert.Node = w.NameOf(task.Owner())
	}
	return alert
}

// describeTask returns the message and the suggested command for an alert of the given kind about a task.
func describeTask(in Input, job *record.Job, slot record.SlotKey, kind api.AlertKind) (*reason.Reason, string) {
	task := in.World.AssignmentOf(slot)
	if task == nil {
		return describeWaiting(in, job, slot)
	}

	switch kind {
	case api.AlertTaskCrashing:
		message, command := describeCrashes(task)
		return reason.Combine(message, status.WhyRollbackBlocked(in.World, job)), command
	case api.AlertTaskUnhealthy:
		// Suggest inspecting the task, because only the task has the output of the health check.
		return reason.New(reason.TaskUnhealthy, slot), fmt.Sprintf(reason.RunInspect, slot)
	default:
		return describeUnavailableTask(in, job, task)
	}
}

// describeUnavailableTask returns the alert message and the suggested command for a task that was assigned to a node but
// is not working.
func describeUnavailableTask(in Input, job *record.Job, task *record.Assignment) (*reason.Reason, string) {
	w := in.World
	slot := task.Key
	node := w.NameOf(task.Owner())
	listTasks := fmt.Sprintf(reason.RunTasks, slot.Job)

	if isOnUnresponsiveEngine(w, job, task) {
		if fault := w.Node(task.Owner()).Fault; fault.IsOutsideEngine() {
			return reason.New(reason.TaskOnFaultyNode, slot, fault.Subject(), node), listTasks
		}
		if why := w.Node(task.Owner()).WhyCannotFilter(job.Spec.Driver); why != "" {
			return reason.New(reason.TaskOnUnfilteredNode, slot, node, why), listTasks
		}
		return reason.New(reason.TaskEngineUnresponsive, slot, node), listTasks
	}

	if task.State == api.Running && !isGone(w, task) {
		if task.Paused() {
			return reason.New(reason.TaskPaused, slot, node), fmt.Sprintf(reason.RunRestart, slot)
		}
		if message := describeClosedPort(job, task); message != nil {
			if w.Node(task.Owner()).LacksNetworkFor(&job.Spec) {
				message = reason.New(reason.TaskLacksNetwork, slot, node) // the task may well be listening
			} else if task.OffNetwork {
				message = reason.New(reason.TaskOffNetwork, slot, slot.Job)
			}
			return message, reason.RunServices
		}
	}

	if task.WillNotRestart(job) {
		message := reason.New(reason.TaskStaysDown, slot, slot.Job)
		if task.RanOutOfAttempts() && job.Lifecycle().Batch && task.UsedAttempts.FailingSince.IsZero() {
			message = reason.New(reason.TaskOutOfAttempts, slot, task.UsedAttempts.Count, slot.Job)
		}
		return withExit(message, task.Crashes), fmt.Sprintf(reason.RunLogs, slot.Job)
	}

	stranded := !task.State.Final() && !w.Node(task.Owner()).Up()
	if stranded && waitsForItsNode(w, job, slot) {
		return reason.New(reason.TaskNodeUnreachable, slot, node, describeOutlook(w, job, slot)), listTasks
	}
	return describeWaiting(in, job, slot)
}

// describeClosedPort returns a message about an ingress port or a domain for which the task does not listen, or nil.
func describeClosedPort(job *record.Job, task *record.Assignment) *reason.Reason {
	if port := closedIngressPort(job, task); port != nil {
		return reason.New(reason.TaskNotListening, task.Key, record.ContainerPortOf(*port), port.Published)
	}
	if domain := domainWithClosedPort(job, task); domain != nil {
		port := cmp.Or(domain.Port, api.HTTPPort)
		return reason.New(reason.DomainTargetNotListening, task.Key, port, domain.Name+domain.Path)
	}
	return nil
}

// describeCrashes returns the alert message and the suggested command for a crashing task. It distinguishes tasks that never start, tasks
// that crash occasionally, and crash loops.
func describeCrashes(task *record.Assignment) (*reason.Reason, string) {
	crashes := task.Crashes
	if !crashes.Ran && task.StartedAt.IsZero() {
		return reason.New(reason.TaskNeverStarts, task.Key), fmt.Sprintf(reason.RunTasks, task.Key.Job)
	}

	showLogs := fmt.Sprintf(reason.RunLogs, task.Key.Job)
	occasional := crashes.Count < minCrashes && crashes.Relapses >= minRelapses
	if occasional {
		message := reason.New(reason.TaskRelapses, task.Key, wholeMinutes(crashes.LongestGap))
		return withExit(message, crashes), showLogs
	}
	return withExit(reason.New(reason.TaskCrashes, task.Key), crashes), showLogs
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

// describeWaiting returns the alert message and the suggested command for a task that is not running on any node.
func describeWaiting(in Input, job *record.Job, slot record.SlotKey) (*reason.Reason, string) {
	w := in.World
	listTasks := fmt.Sprintf(reason.RunTasks, slot.Job)
	if job.Lifecycle().AtMostOnce && w.Condition(job, slot) == world.WillNotRun {
		why := reason.New(reason.NotRepeated, slot.Job)
		return reason.New(reason.TaskWaits, slot, why), listTasks
	}

	message := reason.New(reason.TaskWaits, slot, whyNotRunning(in, job, slot))
	if policy.Recovery(w).Awaited(job, slot) != nil {
		return message, listTasks // the task is waiting for its data after a cluster restore
	}
	return message, fmt.Sprintf(reason.RunExplain, slot.Job)
}

// waitsForItsNode reports whether the slot is waiting for its unreachable node to return, rather than being offered to other nodes.
func waitsForItsNode(w *world.World, job *record.Job, slot record.SlotKey) bool {
	if w.Condition(job, slot) == world.Undecided {
		return true
	}
	holders := w.AbsentHolders(job, slot)
	return holders != nil && slices.Contains(holders.Nodes, w.AssignmentOf(slot).Owner())
}

// describeOutlook explains what will happen to the task if its node remains unreachable: it fails over, stays, or moves
// after a delay.
func describeOutlook(w *world.World, job *record.Job, slot record.SlotKey) *reason.Reason {
	if job.MustNotRepeat(w.AssignmentOf(slot)) {
		return reason.New(reason.NotReplacedAtMostOnce)
	}

	dataUnreachable := w.AbsentHolders(job, slot) != nil && w.BoundNodes(job, slot) != nil
	if dataUnreachable {
		if why := status.WhyNoFailoverYet(w, job, slot); why != nil {
			return why
		}
		return reason.New(reason.StaysWithData)
	}

	if w.IsFrozen(job, slot.Slot) {
		return reason.New(reason.StaysFrozen)
	}
	if why := w.WhyNoTakeover(job, slot); why != nil {
		return why
	}
	return reason.New(reason.MovesAfter, job.FailoverAfter())
}

// whyNotRunning explains why a task is not running. It uses only information that every node has. That excludes the
// details of failed placements, which only the node that schedules the job knows.
func whyNotRunning(in Input, job *record.Job, slot record.SlotKey) *reason.Reason {
	w := in.World
	if why := w.WhyNoSecret(job); why != nil {
		return why
	}
	if why := whyDataUnavailable(in, job, slot); why != nil {
		return why
	}

	if task := w.AssignmentOf(slot); task != nil {
		if task.AwaitsDisk() {
			return reason.New(reason.AwaitsMount, w.NameOf(task.Owner()))
		}
		if task.AwaitsWriter() {
			return reason.FromText(task.Reason)
		}
		if task.AwaitsQuorum() {
			return reason.New(reason.AwaitsLease, w.NameOf(task.Owner()))
		}
	}

	// The task may be tied to nodes that are down or cannot start it yet.
	if holders := w.AbsentHolders(job, slot); holders != nil {
		if len(holders.Nodes) > 0 && !holders.FollowsOtherTask {
			return reason.New(reason.HolderUnreachable, holders.Why)
		}
		return holders.Why
	}
	if blocker := policy.GateAtHolder(w, job, slot).FirstBlocking(); blocker != nil {
		return blocker.Why
	}
	return whyUnplaced(w, job, slot)
}

// whyDataUnavailable explains why a task cannot start for lack of its data. It returns nil if data is not the obstacle.
func whyDataUnavailable(in Input, job *record.Job, slot record.SlotKey) *reason.Reason {
	w := in.World
	if why := policy.Copies(w).WhyNoCopy(job, slot); why != nil {
		return why // the task reads a volume copy that no live node has
	}
	if why := whyLost(in, job, slot); why != nil {
		return why
	}
	if why := w.WhyDataMisplaced(job, slot); why != nil {
		return why // constraints exclude every node with the data
	}
	if policy.Recovery(w).Awaited(job, slot) != nil {
		return reason.New(reason.DataAwaited) // the cluster was restored from a backup, but this data was not yet
	}
	return nil
}

// whyUnplaced explains why no node has accepted a task whose secrets and data are available.
func whyUnplaced(w *world.World, job *record.Job, slot record.SlotKey) *reason.Reason {
	if job.Lifecycle().AtMostOnce && !w.Node(job.Awarder.Node).IsAwarderOf(job) {
		return reason.New(reason.AwaitsAwarder) // the only node that may schedule the job is unavailable
	}

	task := w.AssignmentOf(slot)
	if task != nil && task.State == api.Failed {
		return reason.New(reason.LastFailed)
	}
	if lacksCapacity(w, job, slot) {
		return reason.New(reason.NoCapacity)
	}
	if node := unreachableCandidate(w, job, slot); node != nil {
		return reason.New(reason.AwaitsNode, w.NameOf(node.ID))
	}
	return cmp.Or(whyPlatformBlocks(w, job, slot), reason.New(reason.NoNodeAccepts))
}

// whyLost returns a reason if the primary of one of the slot's volumes is missing from its engine, or nil otherwise.
func whyLost(in Input, job *record.Job, slot record.SlotKey) *reason.Reason {
	w := in.World
	for _, name := range job.Spec.BindingVolumes(slot.Slot) {
		if primary := w.PrimaryOf(name); primary != nil && isLost(in, primary) {
			return reason.New(reason.DataLostOn, w.NameOf(w.NodeOfVolume(primary)), name)
		}
	}
	return nil
}

// lacksCapacity reports whether capacity is all that keeps the slot from being placed: no node can take it now, but some node could if the
// job reserved no resources.
func lacksCapacity(w *world.World, job *record.Job, slot record.SlotKey) bool {
	unreserved := *job
	unreserved.Spec.Resources = api.Resources{}
	return !capacity.Preemption(w).AnyHasCapacity(job, slot) && capacity.Preemption(w).AnyHasCapacity(&unreserved, slot)
}

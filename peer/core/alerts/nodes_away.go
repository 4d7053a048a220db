package alerts

import (
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// isUnreachable reports whether the node should get an alert for being unreachable. This excludes a restarting node that the others are
// still waiting for, and a node that was shut down on purpose.
func isUnreachable(in Input, n *world.Node) bool {
	return n.IsMember() && n.PresenceAt(in.World.Now, 0) == world.Gone && !isOffOnPurpose(in, n)
}

// Ready returns a NotReady error if this node does not know enough yet to list alerts. A node that has just started may not have heard from
// all members, and cannot tell whether they are down.
func Ready(w *world.World) error {
	if err := w.Ready(); err != nil {
		return err
	}
	for _, n := range w.Nodes {
		missed := n.IsMember() && !n.Alive && !n.Restarting && !drained(n)
		if missed && w.Now.Before(n.UnknownUntil) {
			return world.NotReadyError(w.NodeName, reason.New(reason.MemberUnheard, w.NameOf(n.ID)))
		}
	}
	return nil
}

// blockedWork describes the work that is blocked by one unreachable node. It counts the node's wanted tasks that no other node has taken
// over.
type blockedWork struct {
	jobs     reason.List // the jobs that the tasks belong to, sorted
	failOver int         // tasks whose volumes are about to fail over
	tied     int         // tasks that will not move without user action
	free     int         // tasks that can move to any node with capacity

	waiting []string       // the jobs with an unplaced task that only the unreachable node can run, sorted
	needed  *reason.Reason // why the node is needed apart from its tasks, or nil
}

// absences maps each unreachable node to the work that it blocks.
type absences map[api.NodeID]*blockedWork

// unreachableNodes finds the unreachable nodes and the work that each one blocks.
func unreachableNodes(in Input) absences {
	w := in.World
	away := absences{}
	for id, n := range w.Nodes {
		if isUnreachable(in, n) {
			away[id] = &blockedWork{needed: whyNeeded(in, n)}
		}
	}
	if len(away) > 0 {
		away.count(w)
	}
	return away
}

// fewJobs is the maximum number of jobs that get their own alerts for tasks on one unreachable node. More alerts would bury the cause.
const fewJobs = 3

// covers reports whether a job alert is redundant because the alert about an unreachable node already explains it. That applies to
// scheduled runs that wait for the node, and to the node's tasks if more than fewJobs jobs are affected.
func (away absences) covers(w *world.World, a api.Alert) bool {
	if (a.Kind == api.AlertTaskUnserved || a.Kind == api.AlertRunMissed) && away.holdsUpRun(w, a.Job) {
		return true
	}
	if len(away) == 0 || a.Kind != api.AlertTaskUnserved {
		return false
	}

	id, err := api.ParseTaskID(a.Task)
	if err != nil { // the alert is not about a specific task
		return false
	}
	attempt := w.Slots(w.Job(a.Job).Slot(id.Index))
	return attempt != nil && !attempt.State.Final() && away[attempt.Owner()] != nil && len(away[attempt.Owner()].jobs) > fewJobs
}

// holdsUpRun reports whether the named job is scheduled and its run is waiting for an unreachable node.
func (away absences) holdsUpRun(w *world.World, job string) bool {
	for _, s := range away {
		if slices.Contains(s.waiting, job) {
			return w.Job(job).Lifecycle().Scheduled
		}
	}
	return false
}

// names reports whether the named job has tasks stranded on an unreachable node, so that the node's alert already covers them.
func (away absences) names(job string) bool {
	for _, s := range away {
		if slices.Contains(s.jobs, job) {
			return true
		}
	}
	return false
}

// alerts returns an alert for each unreachable node. The message describes what depends on the node.
func (away absences) alerts(w *world.World) (out []api.Alert) {
	for id, s := range away {
		n := w.Nodes[id]
		a := nodeAlert(w, n, api.AlertNodeAway)
		var message *reason.Reason
		switch {
		case len(s.jobs) > 0:
			message = reason.New(reason.UnreachableWithTasks, a.Node, s)
			a.Command = reason.ShowTasksOn + nodeArgument(w, n)
		case s.needed != nil:
			message = s.needed
			a.Command = reason.ShowNodes
		case w.SeesHalfOfMembers() && len(s.waiting) == 0:
			message = reason.New(reason.UnreachableIdle, a.Node)
			a.Command = reason.ShowNode + nodeArgument(w, n)
		default:
			// Do not call the node idle: tasks are waiting for it, or the local node may be the one that is cut off.
			message = reason.New(reason.NodeUnreachable, a.Node)
			a.Command = reason.ShowNodes
		}

		if len(s.waiting) > 0 {
			message = reason.New(reason.WithWaiting, message, formatNames(s.waiting))
		}

		a.Since, a.Message = n.AbsentSince, message.String()
		out = append(out, a)
	}
	return out
}

// count fills in the work that each unreachable node blocks. It classifies the node's tasks by whether they will fail over, stay or move,
// and records the jobs that are waiting for the node.
func (away absences) count(w *world.World) {
	for _, j := range w.CurrentJobs() {
		away.noteAwarder(w, j)
		for i := range w.Wanted(j) {
			k := j.Slot(i)
			a := w.Slots(k)
			if a == nil || a.State.Final() {
				away.noteWaiting(w, j, k)
				continue
			}
			if away[a.Owner()] == nil {
				continue
			}

			s := away[a.Owner()]
			if len(s.jobs) == 0 || s.jobs[len(s.jobs)-1] != j.Spec.Name {
				s.jobs = append(s.jobs, j.Spec.Name)
			}

			dataUnreachable := w.AbsentHolders(j, k) != nil
			switch {
			case dataUnreachable && status.FailsOver(w, j, k):
				s.failOver++
			case dataUnreachable || j.Spec.Frozen() || j.Lifecycle().AtMostOnce:
				s.tied++
			default:
				s.free++
			}
		}
	}
}

// noteAwarder records that an unreachable node is needed because it is the only node that may start the job's scheduled runs. It does not
// overwrite a reason that is already recorded.
func (away absences) noteAwarder(w *world.World, j *record.Job) {
	if j.Due.IsZero() || !lacksAwarder(w, j) {
		return
	}
	if s := away[j.Awarder.Node]; s != nil && s.needed == nil {
		s.needed = reason.New(reason.UnreachableWithRuns, w.NameOf(j.Awarder.Node), j.Spec.Name)
	}
}

// noteWaiting handles a slot that is not running on any node. If only an unreachable node could run the slot, the job is added to that
// node's waiting list. Global jobs and finished tasks are ignored.
func (away absences) noteWaiting(w *world.World, j *record.Job, k record.SlotKey) {
	if a := w.Slots(k); j.Lifecycle().Global || a != nil && (a.State == api.Complete || a.IsOver(j)) {
		return
	}
	if n := awaitedNode(w, j, k); n != nil && away[n.ID] != nil {
		s := away[n.ID]
		s.waiting = slices.Compact(append(s.waiting, j.Spec.Name))
	}
}

// String summarizes how many tasks are stranded and what will happen to them.
func (s blockedWork) String() string {
	total := s.failOver + s.tied + s.free
	var parts []string
	add := func(count int, outcome string) {
		if count == total {
			parts = append(parts, "which will "+outcome)
		} else if count > 0 {
			parts = append(parts, fmt.Sprintf("%d will %s", count, outcome))
		}
	}

	add(s.tied, reason.WillStay)
	add(s.failOver, reason.WillFailOver)
	add(s.free, reason.WillMove)

	tasks := fmt.Sprintf("%d tasks", total)
	if total == 1 {
		tasks = "1 task"
	}
	tasks += " (" + s.jobs.String() + ")"
	if len(parts) == 1 {
		return tasks + ", " + parts[0]
	}
	return tasks + ": " + strings.Join(parts, ", ")
}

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

// isAway reports whether n gets an alert for being away. A node that restarts gets none while the others wait for it.
func isAway(in Input, n *world.Node) bool {
	return n.IsMember() && n.PresenceAt(in.World.Now, 0) == world.Gone && !isOffOnPurpose(in, n)
}

// Ready returns nil if w is complete enough for a list, and otherwise a NotReady error. A node that has just started may not have seen
// all members yet, and cannot tell whether these are away.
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

// stranded counts the wanted tasks that a node had when it went away, and that no other node has taken.
type stranded struct {
	jobs     reason.List // of these tasks, sorted
	failOver int         // their volumes are about to fail over
	tied     int         // they start nowhere else unless a user says so
	free     int         // any node with room may take them

	waiting []string       // the jobs with a task that no node has, and that only this one can take; sorted
	needed  *reason.Reason // who else misses the node, or nil
}

// absences has the nodes that are away.
type absences map[api.NodeID]*stranded

func awayNodes(in Input) absences {
	w := in.World
	away := absences{}
	for id, n := range w.Nodes {
		if isAway(in, n) {
			away[id] = &stranded{needed: whyNeeded(in, n)}
		}
	}
	if len(away) > 0 {
		away.count(w)
	}
	return away
}

// fewJobs is how many jobs may have alerts of their own for tasks on one node that is away. More would bury their cause.
const fewJobs = 3

// covers reports whether the job alert a only repeats the alert about an unreachable node.
func (away absences) covers(w *world.World, a api.Alert) bool {
	if (a.Kind == api.AlertTaskUnserved || a.Kind == api.AlertRunMissed) && away.holdsUpRun(w, a.Job) {
		return true
	}
	if len(away) == 0 || a.Kind != api.AlertTaskUnserved {
		return false
	}

	id, err := api.ParseTaskID(a.Task)
	if err != nil { // it is about no single task
		return false
	}
	attempt := w.Slots(w.Job(a.Job).Slot(id.Index))
	return attempt != nil && !attempt.State.Final() && away[attempt.Owner()] != nil && len(away[attempt.Owner()].jobs) > fewJobs
}

// holdsUpRun reports whether the named job has a schedule, and its run waits for an absent node.
func (away absences) holdsUpRun(w *world.World, job string) bool {
	for _, s := range away {
		if slices.Contains(s.waiting, job) {
			return w.Job(job).Lifecycle().Scheduled
		}
	}
	return false
}

// names reports whether the alert about an absent node counts tasks of the named job.
func (away absences) names(job string) bool {
	for _, s := range away {
		if slices.Contains(s.jobs, job) {
			return true
		}
	}
	return false
}

// alerts returns an alert for each node.
func (away absences) alerts(w *world.World) (out []api.Alert) {
	for id, s := range away {
		n := w.Nodes[id]
		a := nodeAlert(w, n, api.AlertNodeAway)
		var message *reason.Reason
		switch {
		case len(s.jobs) > 0:
			message = reason.New(reason.AwayWithTasks, a.Node, s)
			a.Command = reason.ShowTasksOn + argument(w, n)
		case s.needed != nil:
			message = s.needed
			a.Command = reason.ShowNodes
		case w.SeesHalf() && len(s.waiting) == 0:
			message = reason.New(reason.AwayIdle, a.Node)
			a.Command = reason.ShowNode + argument(w, n)
		default: // it may be this node that is cut off
			message = reason.New(reason.AwayBare, a.Node)
			a.Command = reason.ShowNodes
		}

		if len(s.waiting) > 0 {
			message = reason.New(reason.WithWaiting, message, inWords(s.waiting))
		}

		a.Since, a.Message = n.AbsentSince, message.String()
		out = append(out, a)
	}
	return out
}

// count counts the tasks of each node.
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

			bound := w.AbsentHolders(j, k) != nil
			switch {
			case bound && status.FailsOver(w, j, k):
				s.failOver++
			case bound || j.Spec.Frozen() || j.Lifecycle().AtMostOnce:
				s.tied++
			default:
				s.free++
			}
		}
	}
}

// noteAwarder notes j at the absent node that alone may begin its runs, if there is one and nothing else misses it.
func (away absences) noteAwarder(w *world.World, j *record.Job) {
	if j.Due.IsZero() || !lacksAwarder(w, j) {
		return
	}
	if s := away[j.Awarder.Node]; s != nil && s.needed == nil {
		s.needed = reason.New(reason.AwayAwarder, w.NameOf(j.Awarder.Node), j.Spec.Name)
	}
}

// noteWaiting notes j at the absent node for which its slot k waits, if there is one. No node has that slot.
func (away absences) noteWaiting(w *world.World, j *record.Job, k record.SlotKey) {
	if a := w.Slots(k); j.Lifecycle().Global || a != nil && (a.State == api.Complete || a.IsOver(j)) {
		return
	}
	if n := awaitedNode(w, j, k); n != nil && away[n.ID] != nil {
		s := away[n.ID]
		s.waiting = slices.Compact(append(s.waiting, j.Spec.Name))
	}
}

// String says how many tasks there are, and what becomes of them.
func (s stranded) String() string {
	all := s.failOver + s.tied + s.free
	var parts []string
	add := func(count int, future string) {
		if count == all {
			parts = append(parts, "which will "+future)
		} else if count > 0 {
			parts = append(parts, fmt.Sprintf("%d will %s", count, future))
		}
	}

	add(s.tied, reason.WillStay)
	add(s.failOver, reason.WillFailOver)
	add(s.free, reason.WillMove)

	tasks := fmt.Sprintf("%d tasks", all)
	if all == 1 {
		tasks = "1 task"
	}
	tasks += " (" + s.jobs.String() + ")"
	if len(parts) == 1 {
		return tasks + ", " + parts[0]
	}
	return tasks + ": " + strings.Join(parts, ", ")
}

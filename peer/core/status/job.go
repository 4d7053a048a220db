package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// Job returns the API representation of the job, including its status and its coordinator.
func Job(w *world.World, j *record.Job) api.Job {
	out := *j.PublicSpec()

	// The result must not share memory with the record.
	out.Command = slices.Clone(out.Command)
	out.Env = maps.Clone(out.Env)
	out.Labels = maps.Clone(out.Labels)
	out.Coordinator = w.Coordinator(j)
	out.Status = OfJob(w, j)
	return out
}

// OfJob computes the job's status from its tasks, using [api.Job.StatusOf], and adds the reason why the job is not in its desired state.
// The reason of a failed task takes precedence over the reason of a waiting task.
func OfJob(w *world.World, j *record.Job) *api.Status {
	switch {
	case j.Removed:
		return &api.Status{State: api.JobRemoving}
	case j.Stopped:
		return &api.Status{State: api.JobStopped}
	case j.Timer.Waits:
		s := api.Status{State: api.JobScheduled}
		showSchedule(w, j, &s)
		return &s
	}

	job := api.Job{Type: j.Spec.Type, Template: j.Hash}
	var whyFailed, whyWaiting *reason.Reason

	// Apply the restart policy only to at-most-once jobs. In a job stored by release 0.1.0, tasks are replaced despite the policy.
	if j.Lifecycle().AtMostOnce {
		job.Restart = j.Spec.Restart
	}

	// While summarizing the tasks, remember the first reason for a failure and the first reason for waiting.
	s := job.StatusOf(func(yield func(api.Task) bool) {
		for i := range w.Wanted(j) {
			k := j.Slot(i)
			t := taskSummary(w, j, k)
			if job.Fails(t) {
				whyFailed = cmp.Or(whyFailed, whyNotAsWanted(w, j, k, t.State))
			} else if whyWaiting == nil {
				whyWaiting = whyNotAsWanted(w, j, k, t.State)
			}
			if !yield(t) {
				return
			}
		}
	})

	if j.HasCanaries() {
		whyWaiting = cmp.Or(whyWaiting, reason.New(reason.CanariesWait, j.Spec.Name))
	}
	s.Reason = cmp.Or(whyFailed, whyWaiting).String()

	showSchedule(w, j, &s)
	if s.State == api.JobRunning && s.Running > 1 {
		s.OnlyNode = w.AvoidableSingleNode(j)
	}
	if j.Lifecycle().Global && s.Wanted == 0 {
		s.State, s.Reason = api.JobPending, reason.New(reason.NoEligibleNode).String()
	}
	return &s
}

// taskSummary returns a partial API task for the slot, with only the fields needed to compute the job's status.
func taskSummary(w *world.World, j *record.Job, k record.SlotKey) api.Task {
	t := api.Task{State: TaskState(w, j, k), Serving: showOldInstance(w, k, w.Earlier(j, k))}
	if a := w.Slots(k); a != nil {
		t.TemplateHash = a.Hash
		t.Unproven = a.HoldsUpUpdate(j)
		t.Health = string(a.Health)
		t.Over = a.IsOver(j)
		if t.State != api.Lost {
			t.Unknown = whyUnknown(w, j, a).String()
		}
	}
	return t
}

// whyNotAsWanted explains why a wanted slot is not in its desired state, given the current state of its task. It returns nil if the slot is
// fine or this node knows no reason.
func whyNotAsWanted(w *world.World, j *record.Job, k record.SlotKey, state api.TaskState) *reason.Reason {
	a := w.Slots(k)
	var why *reason.Reason
	unknown := whyUnknown(w, j, a)
	switch {
	case state == api.Running && unknown != nil:
		why = unknown
	case state == api.Running && a.Health == runtime.HealthStarting:
		return reason.New(reason.TaskIs, k, reason.New(reason.AwaitsHealthCheck))
	case state == api.Complete, state == api.Running && a.IsCurrent(j):
		return nil
	case state == api.Running:
		// The task is running an outdated version.
		why = whyStays(w, j, k)
		if why != nil {
			return reason.New(reason.TaskIs, k, why)
		}
	case j.Lifecycle().AtMostOnce && w.Condition(j, k) == world.Spent:
		// The task has used up its only attempt.
		why = cmp.Or(whyAtMostOnce(w, j, k), reason.FromText(a.Reason))
	case state == api.Failed:
		return reason.New(reason.TaskFailed, k, reason.Join(a.Reason, whyNotRolledBack(w, j, a).String()))
	case state == api.Starting && a.RestartPending():
		why = reason.FromText(a.Reason)
	default:
		why = WhyWaits(w, j, k)
	}

	if why == nil {
		return nil
	}
	return reason.New(reason.OfTask, k, why)
}

// whyNotRolledBack returns a reason if the assignment is a failed update whose automatic rollback is blocked because too many members are
// unreachable. Otherwise it returns nil.
func whyNotRolledBack(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	updateFailed := a.State == api.Failed && a.Hash == j.Hash && a.Replaces != "" && !a.OnRebalanceTrial()
	if !updateFailed || !j.MayRollBack() || w.SeesHalfOfMembers() || w.SeesAllDataOf(j) {
		return nil
	}
	alive, all := w.MembersAlive()
	return reason.New(reason.NotRolledBack, alive, all, j.Spec.Name)
}

// showSchedule adds the schedule details to a job's status: when the next run is due, when a run was last skipped, and why runs are not
// starting. It does nothing for a job without an upcoming run.
func showSchedule(w *world.World, j *record.Job, s *api.Status) {
	if j.Removed || j.Stopped || j.Due.IsZero() {
		return
	}

	s.NextRun, s.SkippedRun = record.TimeOrNil(j.Due), record.TimeOrNil(j.Timer.Skipped)
	switch {
	case !j.Lifecycle().AtMostOnce:
		if w.IsDue(j) && !w.IsCurrent() {
			s.Reason = reason.Join(s.Reason, w.Stale.String())
		}
	case w.IsDue(j) && !w.Node(j.Awarder.Node).IsAwarderOf(j):
		// Only one node, the awarder, may start the runs of an at-most-once job, and that node is unavailable.
		s.Reason = reason.New(reason.RunsAwarderUnreachable, w.NameOf(j.Awarder.Node)).String()
	case j.Awarder.Node == w.Self && w.Clock == world.ClockWrong:
		s.Reason = reason.New(reason.RunsClockWrong, w.NameOf(w.Self)).String()
	}
}

// CountStates increments the counter for the task state of each of the job's wanted slots. A slot that is still served by an old instance
// counts as running.
func CountStates(w *world.World, j *record.Job, states map[api.TaskState]int) {
	for i := range w.Wanted(j) {
		t := taskSummary(w, j, j.Slot(i))
		if t.Runs() {
			t.State = api.Running
		}
		states[t.State]++
	}
}

// CountHealth increments the counter for the health status of each of the job's running tasks. Tasks without health checks are not counted.
func CountHealth(w *world.World, j *record.Job, health map[runtime.Health]int) {
	for i := range w.Wanted(j) {
		if k := j.Slot(i); TaskState(w, j, k) == api.Running {
			if a := w.Slots(k); a.Health != "" {
				health[a.Health]++
			}
		}
	}
}

// CheckReadable returns an error if the table has a record of the named job that this node cannot read, as when a later release
// wrote it.
func CheckReadable(w *world.World, name string) error {
	u, ok := w.Index.Unreadable[name]
	if !ok {
		return nil
	}
	return api.Errorf(api.NewerRelease, "node %s cannot read job %s, written by node %s: %v",
		w.NodeName, name, w.DescribeWriter(u.Stamp), u.Why).
		WithHint("upgrade this node, or connect to a node with the newer version of orch")
}

// UnreadableJobs returns a message for each job that this node cannot read. The result is unordered.
func UnreadableJobs(w *world.World) (why []string) {
	for name, u := range w.Index.Unreadable {
		why = append(why, fmt.Sprintf("cannot read job %s, written by node %s, and does not manage its tasks: %v",
			name, w.DescribeWriter(u.Stamp), u.Why))
	}
	return why
}

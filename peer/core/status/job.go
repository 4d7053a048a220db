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

// Job returns j as users see it, with its status and its coordinator.
func Job(w *world.World, j *record.Job) api.Job {
	out := *j.AsRead()
	// The result must share nothing with j.
	out.Command = slices.Clone(out.Command)
	out.Env = maps.Clone(out.Env)
	out.Labels = maps.Clone(out.Labels)
	out.Coordinator = w.Coordinator(j)
	out.Status = OfJob(w, j)
	return out
}

// OfJob returns the status of j: what [api.Job.StatusOf] makes of its tasks, and why the job is not as wanted. If one task
// has failed and another waits, the reason is that of the failure.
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
	var failed, waits *reason.Reason
	if j.Lifecycle().AtMostOnce { // in a job that version 0.1.0 stored, tasks are replaced despite the policy
		job.Restart = j.Spec.Restart
	}

	s := job.StatusOf(func(yield func(api.Task) bool) {
		for i := range w.Wanted(j) {
			k := j.Slot(i)
			t := taskSummary(w, j, k)
			if job.Fails(t) {
				failed = cmp.Or(failed, whyNotAsWanted(w, j, k, t.State))
			} else if waits == nil {
				waits = whyNotAsWanted(w, j, k, t.State)
			}
			if !yield(t) {
				return
			}
		}
	})

	if j.HasCanaries() {
		waits = cmp.Or(waits, reason.New(reason.CanariesWait, j.Spec.Name))
	}
	s.Reason = cmp.Or(failed, waits).String()

	showSchedule(w, j, &s)
	if s.State == api.JobRunning && s.Running > 1 {
		s.OnlyNode = w.NeedlessOnlyNode(j)
	}
	if j.Lifecycle().Global && s.Wanted == 0 {
		s.State, s.Reason = api.JobPending, reason.New(reason.NobodyMay).String()
	}
	return &s
}

// taskSummary returns slot k of j as a task with only the fields that the status of its job depends on.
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

// whyNotAsWanted says why the wanted slot k, whose task is in that state, is not as j wants it, as far as this node knows.
// It returns nil if the slot is as wanted, or no reason is known.
func whyNotAsWanted(w *world.World, j *record.Job, k record.SlotKey, state api.TaskState) *reason.Reason {
	a := w.Slots(k)
	var why *reason.Reason
	unknown := whyUnknown(w, j, a)
	switch {
	case state == api.Running && unknown != nil:
		why = unknown
	case state == api.Running && a.Health == runtime.HealthStarting:
		return reason.New(reason.TaskIs, k, reason.New(reason.Unchecked))
	case state == api.Complete, state == api.Running && a.IsCurrent(j):
		return nil
	case state == api.Running:
		why = whyStays(w, j, k)
		if why != nil {
			return reason.New(reason.TaskIs, k, why)
		}
	case j.Lifecycle().AtMostOnce && w.Condition(j, k) == world.Spent:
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

// whyNotRolledBack says that j is not rolled back although a, an attempt of its new version, has failed, because too many
// members are away. It returns nil otherwise.
func whyNotRolledBack(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	updateFailed := a.State == api.Failed && a.Hash == j.Hash && a.Replaces != "" && !a.OnRebalanceTrial()
	if !updateFailed || !j.MayRollBack() || w.SeesHalf() || w.SeesAllDataOf(j) {
		return nil
	}
	alive, all := w.MembersAlive()
	return reason.New(reason.NotRolledBack, alive, all, j.Spec.Name)
}

// showSchedule adds to s, the status of a job with a schedule, when its next run is due, when one was last skipped, and why
// runs do not begin.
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
		s.Reason = reason.New(reason.RunsAwarderAway, w.NameOf(j.Awarder.Node)).String()
	case j.Awarder.Node == w.Self && w.Clock == world.ClockWrong:
		s.Reason = reason.New(reason.RunsClockWrong, w.NameOf(w.Self)).String()
	}
}

// CountStates adds the wanted slots of j to states, by the state of their tasks. A slot that an old instance serves counts as
// running.
func CountStates(w *world.World, j *record.Job, states map[api.TaskState]int) {
	for i := range w.Wanted(j) {
		t := taskSummary(w, j, j.Slot(i))
		if t.Runs() {
			t.State = api.Running
		}
		states[t.State]++
	}
}

// CountHealth adds the running tasks of j that have health checks to health, by their health.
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

// UnreadableJobs returns a sentence for each job that this node cannot read, in no order.
func UnreadableJobs(w *world.World) (why []string) {
	for name, u := range w.Index.Unreadable {
		why = append(why, fmt.Sprintf("cannot read job %s, written by node %s, and does not manage its tasks: %v",
			name, w.DescribeWriter(u.Stamp), u.Why))
	}
	return why
}

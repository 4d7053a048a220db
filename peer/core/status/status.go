package status

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// TaskState returns the state of slot k of j that users see, in tasks, lists, jobs and metrics
// alike. A task on a node that is away has the state of its record until the node counts as dead;
// then it is lost.
func TaskState(w *world.World, j *record.Job, k record.SlotKey) api.TaskState {
	a := w.Slots(k)
	switch {
	case a == nil:
		return api.Pending
	case !a.State.Final() && w.Node(a.Owner()).At(w.Now, time.Duration(j.Spec.FailoverAfter)) == world.Gone:
		return api.Lost
	case a.State == record.Awarded:
		return api.Pending // its owner has not decided yet
	case a.State == api.Stopped && a.IsOver(j):
		return api.Complete
	case a.State == api.Stopped && w.Wants(j, k.Slot) && (a.Declined || !j.Lifecycle().AtMostOnce):
		return api.Pending // it was stopped for an earlier version of the job, or never began
	}
	return a.State
}

// taskFor returns a task with only the fields that the status of its job depends on.
func taskFor(w *world.World, j *record.Job, k record.SlotKey) api.Task {
	t := api.Task{State: TaskState(w, j, k), Serving: showCopy(w, k, w.Earlier(j, k))}
	if a := w.Slots(k); a != nil {
		t.TemplateHash, t.Unproven, t.Health, t.Over = a.Hash, a.Unproven(), string(a.Health), a.IsOver(j)
		if t.State != api.Lost {
			t.Unknown = whyUnknown(w, j, a).String()
		}
	}
	return t
}

// Counts counts the wanted slots of a job by state. Slots that an earlier copy serves count as
// running.
func Counts(w *world.World, j *record.Job, states map[api.TaskState]int) {
	for i := range w.Wanted(j) {
		t := taskFor(w, j, j.Slot(i))
		if t.Runs() {
			t.State = api.Running
		}
		states[t.State]++
	}
}

// OfJob returns what [api.Job.StatusOf] says of the tasks of j, and why j is not as wanted. If one
// task has failed and another waits, the reason is that of the failure.
func OfJob(w *world.World, j *record.Job) *api.Status {
	switch {
	case j.Removed:
		return &api.Status{State: api.JobRemoving}
	case j.Stopped:
		return &api.Status{State: api.JobStopped}
	case j.Timer.Waits:
		s := api.Status{State: api.JobScheduled}
		showRuns(w, j, &s)
		return &s
	}
	job := api.Job{Type: j.Spec.Type, Template: j.Hash}
	var failed, waits *reason.Reason
	if j.Lifecycle().AtMostOnce { // else the first release stored the job, and its tasks are replaced
		job.Restart = j.Spec.Restart
	}
	s := job.StatusOf(func(yield func(api.Task) bool) {
		for i := range w.Wanted(j) {
			k := j.Slot(i)
			t := taskFor(w, j, k)
			if job.Fails(t) {
				failed = cmp.Or(failed, whyNot(w, j, k, t.State))
			} else if waits == nil {
				waits = whyNot(w, j, k, t.State)
			}
			if !yield(t) {
				return
			}
		}
	})
	s.Reason = cmp.Or(failed, waits).String()
	showRuns(w, j, &s)
	if j.Lifecycle().Global && s.Wanted == 0 {
		s.State, s.Reason = api.JobPending, reason.New(reason.NobodyMay).String()
	}
	return &s
}

// whyNot says why a wanted slot in that state is not as j wants it, as far as this node knows, or
// nil.
func whyNot(w *world.World, j *record.Job, k record.SlotKey, state api.TaskState) *reason.Reason {
	a := w.Slots(k)
	var why *reason.Reason
	switch unknown := whyUnknown(w, j, a); {
	case state == api.Running && unknown != nil:
		why = unknown
	case state == api.Running && a.Health == runtime.HealthStarting:
		return reason.New(reason.TaskIs, k, reason.New(reason.Unchecked))
	case state == api.Complete, state == api.Running && a.Hash == j.Hash:
		return nil
	case state == api.Running:
		if why = whyStays(w, j, k); why != nil {
			return reason.New(reason.TaskIs, k, why)
		}
	case j.Lifecycle().AtMostOnce && w.Condition(j, k) == world.Spent:
		why = cmp.Or(whyAtMostOnce(w, j, k), reason.FromText(a.Reason))
	case state == api.Failed:
		return reason.New(reason.TaskFailed, k, reason.Join(a.Reason, whyNotBack(w, j, a).String()))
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

// WhyWaits says why a slot that nobody serves is not placed, as far as this node knows, or nil.
func WhyWaits(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	if !w.Wants(j, k.Slot) {
		return nil
	}
	if why := cmp.Or(whyAtMostOnce(w, j, k), whyDataAway(w, j, k)); why != nil {
		return why
	}
	if v := w.VacancyOf(k); v != nil {
		return reason.FromText(v.Why)
	}
	return nil
}

// TasksOn counts the wanted slots that a node has.
func TasksOn(w *world.World, id api.NodeID) (count int) {
	for _, j := range w.Jobs {
		for i := range w.Wanted(j) {
			if a := w.Slots(j.Slot(i)); a != nil && a.Owner() == id && !a.State.Final() {
				count++
			}
		}
	}
	return count
}

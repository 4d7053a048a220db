package alerts

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// outageGrace is how long a service may be without a ready task, continuously or in total, unless its job allows a longer startup.
const outageGrace = 5 * time.Minute

// A downtime records the periods during which a service had no ready task.
type downtime struct {
	spells
	hash   string // the template hash of the job
	listed bool   // the outage's alert was in the previous list
}

// withOutages records which services have no ready task, and adds alerts to the list for outages that have lasted too long.
//
// An outage produces one alert. If the alert about its cause came first, that alert represents the outage. A later cause is appended to the
// outage's message instead, so that alternating causes do not keep opening and closing alerts.
func (h *History) withOutages(in Input, away absences, all []api.Alert) []api.Alert {
	w := in.World
	h.noteOutages(w, away)

	causes := map[string]api.Alert{} // by job
	for _, a := range all {
		if explainsOutage(a) {
			causes[a.Job] = a
		}
	}

	replaced := map[string]bool{} // by id
	for name, o := range h.outages {
		j := w.Index.Jobs[name]
		cause, explained := causes[name]
		why := whyDown(w, j)

		o.listed = o.isDue(w, j) && (o.listed || !explained)
		if !o.listed {
			// Forget the outage once the service is back, or its alert would appear when the alert about the cause clears.
			if explained && why == nil && o.isDue(w, j) {
				delete(h.outages, name)
			}
			continue
		}

		a := o.alert(j, why)
		if explained {
			a.Message, a.Command = reason.Join(a.Message, cause.Message), cause.Command
			replaced[cause.ID] = true
		}
		all = append(all, a)
	}
	return slices.DeleteFunc(all, func(a api.Alert) bool { return replaced[a.ID] })
}

// alert builds the service_down alert for the job. A non-nil reason explains why the service is down now. A nil reason means that the
// service is flapping and currently up.
func (o *downtime) alert(j *record.Job, why *reason.Reason) api.Alert {
	if why == nil {
		return newJobAlert(api.AlertServiceDown, j, o.spells[0].first,
			reason.New(reason.ServiceFlaps, j.Spec.Name, len(o.spells)), reason.RunTasks)
	}
	return newJobAlert(api.AlertServiceDown, j, o.latest().first, reason.New(reason.ServiceDown, j.Spec.Name, why), reason.RunTasks)
}

// explainsOutage reports whether the alert gives a cause for a job's tasks not being ready.
func explainsOutage(a api.Alert) bool {
	return a.Kind == api.AlertTaskUnserved || a.Kind == api.AlertTaskUnhealthy || a.Kind == api.AlertTaskCrashing
}

// noteOutages updates the outage history: it drops obsolete entries and records each service that has no ready task now. It does not start
// an outage that the alert about an unreachable node already covers.
func (h *History) noteOutages(w *world.World, away absences) {
	maps.DeleteFunc(h.outages, func(name string, o *downtime) bool {
		j := w.Index.Jobs[name]
		if j == nil || !isActive(j) {
			return true
		}

		// After an update, keep only the ongoing period, so that the interruptions of several updates do not add up.
		if j.Hash != o.hash {
			o.hash = j.Hash
			o.spells = slices.DeleteFunc(o.spells, func(s faultPeriod) bool { return !s.last.Equal(h.looked) })
		}
		o.expire(w.Now)
		return len(o.spells) == 0
	})

	for name, j := range w.Index.Jobs {
		if whyDown(w, j) == nil {
			continue
		}
		o := cmp.Or(h.outages[name], &downtime{hash: j.Hash})
		if !o.listed && away.names(name) {
			continue
		}

		h.outages[name] = o
		o.note(h.looked, w.Now)

		// The first check has no history, so estimate the start of the outage from the task records.
		if h.looked.IsZero() {
			o.latest().first = startingSince(w, j)
		}
	}
}

// isDue reports whether the job's outage warrants an alert, because it has exceeded the grace period or keeps recurring.
func (o *downtime) isDue(w *world.World, j *record.Job) bool {
	grace := max(outageGrace, time.Duration(j.Spec.StartTimeout), time.Duration(j.Spec.Healthcheck.StartPeriod))
	s := o.latest()
	return s.last.Equal(w.Now) && s.last.Sub(s.first) >= grace || o.flaps(w.Now, grace)
}

// whyDown explains why a service has no ready task, using the reason of its first affected slot. It returns nil if any task is ready, if no
// task should be running, or if the tasks are only waiting for another job.
func whyDown(w *world.World, j *record.Job) (first *reason.Reason) {
	if !isActive(j) || j.Lifecycle().Batch {
		return nil
	}

	for i := range w.Wanted(j) {
		k := j.Slot(i)

		// A task that has exited for good without failing is not an outage.
		if a := w.Slots(k); a != nil && a.IsOver(j) && a.State != api.Failed {
			continue
		}
		why := whyUnready(w, j, k)
		if why == nil {
			return nil
		}
		if first == nil && !waitsForOtherJob(w, j, k) {
			first = why
		}
	}
	return first
}

// whyUnready explains why the slot has no ready instance, or returns nil if it has one. A task does not have to listen on a port to be
// ready, because many tasks are only clients.
func whyUnready(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	// The previous instance keeps serving while it is being replaced.
	if e := w.Earlier(j, k); e != nil && w.Node(e.Node).Up() {
		return nil
	}

	a := w.Slots(k)
	switch {
	case a == nil || !a.Accepted() || a.State.Final():
		return reason.New(reason.UnreadyUnplaced, k)
	case !w.Node(a.Owner()).Up():
		return reason.New(reason.UnreadyUnreachable, k, w.NameOf(a.Owner()))
	case a.State != api.Running:
		return reason.New(reason.UnreadyState, k, a.State, w.NameOf(a.Owner()))
	case a.Paused():
		return reason.New(reason.TaskPaused, k, w.NameOf(a.Owner()))
	case a.WhyUnhealthy() != nil:
		return reason.New(reason.UnreadyHealth, k)
	}
	return nil
}

// startingSince returns the time since which all of the job's tasks have been starting, according to their records. It returns the current
// time if the records do not show that. This estimate lets an outage alert survive a restart of the agent.
func startingSince(w *world.World, j *record.Job) (since time.Time) {
	for i := range w.Wanted(j) {
		a := w.Slots(j.Slot(i))
		if a == nil || !a.State.Live() || !w.Node(a.Owner()).Up() || a.AcceptedAt.After(w.Now) {
			return w.Now
		}
		awaitsHealth := a.Health == runtime.HealthStarting && a.HealthyAt.IsZero()
		if !a.StartedAt.IsZero() && !awaitsHealth {
			return w.Now
		}
		since = latest(since, a.AcceptedAt, a.StartedAt)
	}
	return since
}

package reconcile

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A new copy of a task is good once it has shown that it can take the place of the copy before it: it has
// run, and been healthy, for as long as its job says, and it answers where that copy does. A task in a new
// form that does not get so far within its start timeout has failed, and its job goes back.

// proves reports whether a new copy had shown that it is good, age ago. If it does not listen where the copy before it
// does, it may have no reason to, as when it opens a port at random. Such a copy is good after ListenWait or,
// if clients would miss the port, after its start timeout.
func (l *State) proves(a *record.Assignment, h *action.Container, age time.Duration) bool {
	since := h.StartedAt
	switch h.Health {
	case "":
	case runtime.Healthy:
		since = a.HealthyAt
	default:
		return false
	}
	spec := &l.Jobs[a.Key.Job].Spec
	port := a.MissingPort(spec)
	trial := time.Duration(0)
	if a.Replaces != "" {
		trial = spec.Monitor()
	}
	switch {
	case port != 0 && a.Replaces != "":
		return false
	case a.MissesPorts() && (port != 0 || a.Listens == ""):
		trial = max(trial, time.Duration(spec.StartTimeout))
	case a.MissesPorts():
		trial = max(trial, record.ListenWait)
	}
	if since.After(l.Now) { // the clock was set back, and may take hours to reach that time again
		since = l.Changed(a.Key)
	}
	return (a.Replaces != "" || a.MissesPorts()) && !since.IsZero() && l.Now.Sub(since)-age >= trial
}

// whyNotInTime says what a task in a new form has not managed within its start timeout, or returns nil. Where
// both copies would write to the same data, the new one is given all the time that it needs.
func (l *State) whyNotInTime(a *record.Assignment, h *action.Container) *reason.Reason {
	spec := &l.Jobs[a.Key.Job].Spec
	if a.Replaces == "" || a.Replaces == a.Hash || spec.StopFirst() || h.Reason == runtime.Paused || l.Now.Sub(a.StartedAt) <= time.Duration(spec.StartTimeout) {
		return nil
	}
	if h.Health != "" && a.HealthyAt.IsZero() {
		return reason.New(reason.LateHealth, a.HealthReport)
	}
	if port := a.MissingPort(spec); port != 0 {
		return reason.New(reason.LatePort, port)
	}
	return nil
}

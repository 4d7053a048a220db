package core

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/runtime"
)

// A new copy of a task is good once it has shown that it can take the place of the copy before it: it has
// run, and been healthy, for as long as its job says, and it answers where that copy does. A task in a new
// form that does not get so far within its start timeout has failed, and its job goes back.

// proves reports whether a new copy had shown that it is good, age ago. If it does not listen where the copy before it
// does, it may have no reason to, as when it opens a port at random. Such a copy is good after listenWait or,
// if clients would miss the port, after its start timeout.
func (l *Local) proves(a *Assignment, h *Held, age time.Duration) bool {
	since := h.StartedAt
	switch h.Health {
	case "":
	case runtime.Healthy:
		since = a.HealthyAt
	default:
		return false
	}
	spec := &l.Jobs[a.Key.Job].Spec
	port := a.unanswered(spec)
	trial := time.Duration(0)
	if a.Replaces != "" {
		trial = spec.Monitor()
	}
	switch {
	case port != 0 && a.Replaces != "":
		return false
	case a.silent() && (port != 0 || a.Listens == ""):
		trial = max(trial, time.Duration(spec.StartTimeout))
	case a.silent():
		trial = max(trial, listenWait)
	}
	if since.After(l.Now) { // the clock was set back, and may take hours to reach that time again
		since = l.Changed(a.Key)
	}
	return (a.Replaces != "" || a.silent()) && !since.IsZero() && l.Now.Sub(since)-age >= trial
}

// whyNotInTime says what a task in a new form has not managed within its start timeout, or returns nil. Where
// both copies would write to the same data, the new one is given all the time that it needs.
func (l *Local) whyNotInTime(a *Assignment, h *Held) *reason.Reason {
	spec := &l.Jobs[a.Key.Job].Spec
	if a.Replaces == "" || a.Replaces == a.Hash || spec.StopFirst() || h.Reason == runtime.Paused || l.Now.Sub(a.StartedAt) <= time.Duration(spec.StartTimeout) {
		return nil
	}
	if h.Health != "" && a.HealthyAt.IsZero() {
		return reason.New(reason.LateHealth, a.HealthReport)
	}
	if port := a.unanswered(spec); port != 0 {
		return reason.New(reason.LatePort, port)
	}
	return nil
}

// answeredBefore returns Assignment.Answered of a new attempt at a slot of j. Old is the record of the slot, or nil.
func answeredBefore(j *JobRecord, old *Assignment) string {
	if old == nil {
		return ""
	}
	hash, listens := old.Hash, old.Listens
	if e := old.Earlier; e != nil {
		hash, listens = e.Hash, e.Listens
	} else if old.State != api.Running || old.Replaces != "" {
		return old.Answered
	}
	var out []string
	open := portsIn(listens)
	for _, p := range cmp.Or(j.specOf(hash), &j.Spec).Ports {
		if isTCP(p) && slices.Contains(open, targetOf(p)) {
			out = append(out, strconv.Itoa(p.Published))
		}
	}
	return strings.Join(out, " ")
}

// unanswered returns the port on which an attempt has to listen, and does not, so that a published port
// answers as before. It returns 0 if there is none.
func (a *Assignment) unanswered(spec *api.Job) int {
	before, open := portsIn(a.Answered), portsIn(a.Listens)
	for _, p := range spec.Ports {
		if isTCP(p) && slices.Contains(before, p.Published) && !slices.Contains(open, targetOf(p)) {
			return targetOf(p)
		}
	}
	return 0
}

func isTCP(p api.Port) bool { return cmp.Or(p.Protocol, "tcp") == "tcp" }

// targetOf returns the port of the task to which p leads.
func targetOf(p api.Port) int { return cmp.Or(p.Target, p.Published) }

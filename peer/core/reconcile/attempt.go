package reconcile

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// killed is the exit code of a task that was killed, as the kernel does when memory runs out.
// An engine also reports an out-of-memory kill when only a child process was killed.
const killed = 128 + 9

// own decides about an attempt of this node. Held are the containers of the slot.
func (l *State) own(k record.SlotKey, a *record.Assignment, held []action.Container) []action.Action {
	h := action.ContainerOf(a, held)
	switch {
	case a.State.Final():
		return l.final(k, a, h)
	case a.State == record.Awarded && h == nil:
		return l.undecided(k, a)
	case l.ends(k, a):
		return l.end(k, a, held)
	case l.Unlisted[l.Jobs[k.Job].Spec.Driver] && (a.State == api.Running || a.RestartPending()):
		return nil // the last list of containers is older than the record
	case h != nil && h.State != runtime.Exited && !l.mayWrite(k, true):
		return l.awaitMembers(k, a, h)
	case h != nil && h.State != runtime.Exited:
		return append(l.running(k, a, h), l.keep(k, a)...)
	}
	out := l.absent(k, a)
	if h != nil {
		out = l.exited(k, a, h)
	}
	if a.AwaitsQuorum() {
		out = []action.Action{action.Start{Key: k, Epoch: a.Epoch(), Restarts: a.Restarts}}
	}
	switch start := slices.ContainsFunc(out, func(act action.Action) bool { _, ok := act.(action.Start); return ok }); {
	case start && l.mustWait(k, a, held):
		return nil
	case start && !l.mayWrite(k, false):
		return l.awaitMembers(k, a, h)
	case start && l.lacksNetwork(k, a):
		return l.awaitNetwork(k, a, held)
	case (start || h == nil && a.State != api.Running) && l.MissingDisk != nil && l.MissingDisk(k) != "":
		return l.awaitDisk(k, a, l.MissingDisk(k))
	case start && l.Jobs[k.Job].SpecOf(a.Hash) == nil:
		return []action.Action{givenBack(k, a, held, "its job has changed, and this node no longer has the specification that it was started with")}
	}
	return out
}

// givenBack ends an attempt that cannot be started here. If an older copy still runs, the attempt counts as
// failed and not as stopped, so that the copy stays until the next attempt runs.
func givenBack(k record.SlotKey, a *record.Assignment, held []action.Container, why string) action.Report {
	r := action.Report{Key: k, Epoch: a.Epoch(), State: api.Stopped, Reason: why}
	if slices.ContainsFunc(held, func(h action.Container) bool { return h.State != runtime.Exited }) {
		r.State = api.Failed
	}
	return r
}

// mustWait reports whether nothing can be started yet: an old copy, which Reconcile stops, has to
// be gone first, or a copy is about to be adopted.
func (l *State) mustWait(k record.SlotKey, a *record.Assignment, held []action.Container) bool {
	stopFirst := a.StopFirst || l.Jobs[k.Job].Spec.StopFirst()
	return l.dataInUse(k) || slices.ContainsFunc(held, func(h action.Container) bool {
		return (stopFirst || len(h.Kept) > 0) && h.State != runtime.Exited || l.outranks(&h, a)
	})
}

// final decides about an attempt that has ended. It is never started again: a container that still
// runs is stopped, and an exited one is removed when its logs have been kept long enough.
func (l *State) final(k record.SlotKey, a *record.Assignment, h *action.Container) []action.Action {
	switch {
	case h == nil:
		return nil
	case h.State != runtime.Exited:
		return []action.Action{action.Stop{Container: *h, Grace: l.grace(h), Why: reason.New(reason.AttemptEnded, a.State)}}
	case l.Jobs[k.Job].Removed, l.logsExpired(h):
		return []action.Action{action.Remove{Container: *h}}
	}
	return nil
}

// end stops an attempt whose slot is not wanted, or not on this node. The record says stopped only
// once no container of the slot is left.
func (l *State) end(k record.SlotKey, a *record.Assignment, held []action.Container) []action.Action {
	if h := action.ContainerOf(a, held); h != nil && l.finished(k, a, h) {
		return l.exited(k, a, h)
	}
	var out []action.Action
	why := reason.New(reason.NotWanted)
	switch {
	case !l.Wanted(k):
	case a.State == api.Stopping:
		why = reason.FromText(a.Reason) // why it was told to end, whatever is wanted by now
	default:
		why = reason.New(reason.DrainOver)
	}
	for _, h := range held {
		if h.State != runtime.Exited {
			out = append(out, action.Stop{Container: h, Grace: l.grace(&h), Why: why})
		}
	}
	switch {
	case len(out) > 0:
	case l.Unlisted[l.Jobs[k.Job].Spec.Driver]:
		return nil // the engine may have started it since the last list
	default:
		return []action.Action{action.Report{Key: k, Epoch: a.Epoch(), State: api.Stopped, Reason: why.String()}}
	}
	if a.State != api.Stopping {
		out = append(out, action.Report{Key: k, Epoch: a.Epoch(), State: api.Stopping, Reason: why.String()})
	}
	return out
}

// finished reports whether a batch task was complete before this node told it to end. A task
// that obeys the order to end may exit with the same code.
func (l *State) finished(k record.SlotKey, a *record.Assignment, h *action.Container) bool {
	at, asked := l.StopAsked[h.ID]
	return l.Wanted(k) && l.Jobs[k.Job].Lifecycle().Batch && h.State == runtime.Exited && h.ExitCode == 0 && !h.Interrupted &&
		!a.StartedAt.IsZero() && h.ID == a.ContainerID && l.sawStart(h) && (!asked || h.FinishedAt.Before(at))
}

// absent decides about an attempt that has no container.
func (l *State) absent(k record.SlotKey, a *record.Assignment) []action.Action {
	if l.Jobs[k.Job].Lifecycle().AtMostOnce && a.State != api.Accepted {
		return l.vanished(k, a)
	}
	if a.RestartPending() {
		return l.after(k, a, -1, a.FinishedAt, "its container is gone")
	}
	if l.overdue(k, a) {
		return []action.Action{action.Report{Key: k, Epoch: a.Epoch(), State: api.Failed, Failed: true, Reason: "not running within its start timeout"}}
	}
	if a.State == api.Running {
		return l.after(k, a, -1, l.Now, "its container is gone")
	}
	return []action.Action{action.Start{Key: k, Epoch: a.Epoch(), Restarts: a.Restarts}}
}

// overdue reports whether the task took too long to start. The time counts from the last change
// of the record, so the progress of a pull puts it off.
func (l *State) overdue(k record.SlotKey, a *record.Assignment) bool {
	return a.State != api.Running && !a.AwaitsNetwork() && l.Now.Sub(l.Changed(k)) > time.Duration(l.Jobs[k.Job].Spec.StartTimeout)
}

// exited decides about an attempt whose container has ended by itself.
func (l *State) exited(k record.SlotKey, a *record.Assignment, h *action.Container) []action.Action {
	why := h.Reason
	if why == "" {
		why = fmt.Sprintf("exited with code %d", h.ExitCode)
	}
	if h.OOM && h.ExitCode == killed && !strings.Contains(why, "out of memory") {
		why = "out of memory (" + why + ")"
	}
	code, spec := h.ExitCode, l.Jobs[k.Job].Spec
	at, asked := l.StopAsked[h.ID]
	if asked && !h.FinishedAt.Before(at) && spec.NetworkOf() != "" && !h.StartedAt.IsZero() && !l.endedUnhealthy(a, h) { // see lostNetwork
		slot, _ := NetworkOwners(&spec, k.Slot, l.Jobs, nil)
		return []action.Action{action.Start{Key: k, Epoch: a.Epoch(), Restarts: a.Restarts + 1, Why: reason.New(reason.NewNetwork, slot).String()}}
	}
	alone := a.State == api.Running && !asked // nobody has ended it
	crashed := !asked                         // also before the record said that it runs
	if code == 0 && !alone && !record.LifecycleOf(&spec).Batch {
		code = -1
	}
	if h.StartedAt.IsZero() {
		code, alone, crashed, why = -1, false, false, "it never started" // whatever code an engine gives such a container
	} else if l.endedUnhealthy(a, h) {
		code, alone, crashed, why = -1, false, false, reason.New(reason.Unhealthy, a.HealthReport).String()
	} else if h.Interrupted && (record.LifecycleOf(&spec).Batch || spec.Restart.Policy != "always") {
		return []action.Action{l.interrupted(k, a, h)}
	}
	out := l.after(k, a, code, h.FinishedAt, why)
	for i := range out {
		if r, ok := out[i].(action.Report); ok {
			r.Container = &h.Container
			if alone {
				l.rest(a, &r)
			}
			if crashed {
				l.restAfterUpdate(a, &r)
			}
			out[i] = r
		}
	}
	return out
}

// rest completes the report that a program has ended by itself: it says if the task is not to start again, since
// its restart policy says so.
func (l *State) rest(a *record.Assignment, r *action.Report) {
	spec := &l.Jobs[a.Key.Job].Spec
	r.Over = !record.LifecycleOf(spec).Batch && (r.State == api.Stopped || r.State == api.Failed && spec.Restart.Policy == "no")
}

// restAfterUpdate completes the report of a crash: the task is not to start again if an update has failed, and
// now the earlier form fails too. The update may have changed data so that neither works, and only a person can tell.
func (l *State) restAfterUpdate(a *record.Assignment, r *action.Report) {
	j := l.Jobs[a.Key.Job]
	if !r.Over && r.State == api.Failed && !j.Lifecycle().Batch && j.Rollback != nil && a.Replaces != "" {
		r.Over = true
		r.Reason = reason.Join(r.Reason, reason.New(reason.FailedTwice, j.Rollback.From, a.Key.Job).String())
	}
}

// interrupted decides about a task that ended because its machine or engine restarted. Its
// exit code does not say whether its work is done, and such an end does not count as a failure.
func (l *State) interrupted(k record.SlotKey, a *record.Assignment, h *action.Container) action.Action {
	const reason = "interrupted when its machine restarted"
	if v := runtime.AfterInterruption(l.Jobs[k.Job].Spec); v.State != api.Running {
		return action.Report{Key: k, Epoch: a.Epoch(), State: v.State, Reason: reason + "; it may not have finished its work", Container: &h.Container}
	}
	return action.Start{Key: k, Epoch: a.Epoch(), Restarts: a.Restarts + 1, Why: reason}
}

// after applies the restart policy to a task that ended at the given time. If the task is to be
// started again after a pause, the record says so during the pause.
func (l *State) after(k record.SlotKey, a *record.Assignment, exitCode int, ended time.Time, reason string) []action.Action {
	restarts := a.Restarts
	if a.SteadyAt(ended) {
		restarts = 0
	}
	v := runtime.AfterExit(l.Jobs[k.Job].Spec, exitCode, restarts)
	r := action.Report{Key: k, Epoch: a.Epoch(), State: v.State, Reason: reason}
	wait := ended.Add(v.Delay).Sub(l.Now)
	if wait > 2*v.Delay {
		wait = 0 // the clock was set back, and may take hours to reach that time again
	}
	switch {
	case v.State == api.Running && wait > 0:
		r.State, r.Ended = api.Starting, ended
		r.Reason = fmt.Sprintf("%s, restarts in %s (%d of %d)", reason, v.Delay, restarts+1, l.Jobs[k.Job].Spec.Restart.Attempts)
		if a.RestartPending() && a.Reason == r.Reason {
			return nil // the record says so already
		}
	case v.State == api.Running:
		return []action.Action{action.Start{Key: k, Epoch: a.Epoch(), Restarts: restarts + 1, Why: reason}}
	case v.State == api.Failed:
		r.Failed = true
	}
	return []action.Action{r}
}

// running decides about an attempt whose container has not ended. A paused container serves its
// slot, since a user paused it on purpose. One that is not healthy any more is stopped once the record says so.
func (l *State) running(k record.SlotKey, a *record.Assignment, h *action.Container) []action.Action {
	if h.State == runtime.Created {
		return []action.Action{action.Stop{Container: *h, Why: reason.New(reason.HalfStarted)}}
	}
	r := action.Report{Key: k, Epoch: a.Epoch(), State: api.Running, Container: &h.Container}
	if h.Reason == runtime.Paused {
		r.Reason = h.Reason
	}
	r.Proven = l.proves(a, h, l.ListAge)
	lost := l.lostNetwork(k, a, h)
	switch {
	case r.Proven, a.State != api.Running, a.ContainerID != h.ID, a.PID != h.PID, (a.Reason == runtime.Paused) != (r.Reason != ""), a.HealthChanged(&h.Container), a.Listens != a.ListensOn(&h.Container), a.AnonymousVolumes != a.AnonymousVolumesOf(&h.Container):
		return []action.Action{r}
	case lost != nil:
		return []action.Action{action.Stop{Container: *h, Grace: l.grace(h), Why: lost}}
	case h.Health == runtime.Unhealthy && a.TurnedUnhealthy() && h.Reason != runtime.Paused && !l.staysEnded(k):
		return []action.Action{action.Stop{Container: *h, Grace: l.grace(h), Why: reason.New(reason.Unhealthy, a.HealthReport)}}
	}
	if why := l.whyNotInTime(a, h); why != nil {
		r.State, r.Failed, r.Reason = api.Failed, true, why.String()
		return []action.Action{r}
	}
	if l.proves(a, h, 0) { // unless it has ended since the last list
		return []action.Action{action.Relist{Key: k}}
	}
	return nil
}

// staysEnded reports whether the task of a service is never restarted. Then it is not stopped for its health.
func (l *State) staysEnded(k record.SlotKey) bool {
	spec := l.Jobs[k.Job].Spec
	return !record.LifecycleOf(&spec).Batch && spec.Restart.Policy == "no"
}

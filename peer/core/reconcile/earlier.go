package reconcile

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// serves decides about the earlier copies that this node has of slot k, whose last attempt a is not
// good. The record names the copy that serves the slot, and that one is cared for like any task: if it
// is not healthy any more it is stopped, and if it has ended it is started again. Once a has ended, the record also
// follows the copy. If two nodes have a copy, it names the first to write.
func (l *State) serves(k record.SlotKey, a *record.Assignment, held []action.Container) []action.Action {
	e := a.Earlier
	if a.State == api.Complete || a.Good() || !l.Wanted(k) || l.Unlisted[l.Jobs[k.Job].Spec.Driver] || e != nil && e.Node != l.Self || e == nil && !a.State.Final() {
		return nil
	}
	h := l.earlierCopy(k, a, held)
	switch {
	case h == nil && e == nil:
		return nil
	case h == nil:
		return l.startEarlier(k, a, held)
	case a.State.Final() && (e == nil || e.ContainerID != h.ID || h.StartedAt.After(e.StartedAt) || e.HealthyAt.IsZero() && h.Health == runtime.Healthy):
		return []action.Action{action.Serve{Key: k, Epoch: a.Epoch(), Container: h}}
	case h.ID == e.ContainerID && !h.StartedAt.After(e.StartedAt) && !e.HealthyAt.IsZero() && h.Health == runtime.Unhealthy && h.Reason != runtime.Paused:
		return []action.Action{action.Stop{Container: *h, Grace: l.grace(h), Why: reason.New(reason.Unhealthy, h.HealthReport)}}
	}
	return nil
}

// earlierCopy returns the earlier copy on this node that serves a slot, or nil.
func (l *State) earlierCopy(k record.SlotKey, a *record.Assignment, held []action.Container) (serving *action.Container) {
	e, own := a.Earlier, action.ContainerOf(a, held)
	for i := range held {
		h := &held[i]
		if h == own && a.Owner() == l.Self || h.State != runtime.Running || h.Labels.Epoch >= a.Epoch() || l.whyStop(k, a, h) != nil {
			continue
		}
		if e != nil && e.ContainerID == h.ID {
			return h
		}
		if serving == nil || h.Labels.Epoch > serving.Labels.Epoch {
			serving = h
		}
	}
	return serving
}

// Restarts is how often a node has started an earlier copy of a slot again, and when it did so last. It
// forgets that when its process ends.
type Restarts struct {
	Epoch uint64 // of the copy
	Count int
	At    time.Time
}

// startEarlier decides about an earlier copy that has ended. It is started again as the restart policy
// says.
func (l *State) startEarlier(k record.SlotKey, a *record.Assignment, held []action.Container) []action.Action {
	e, again, code, ended := a.Earlier, l.EarlierRestarts[k], -1, time.Time{}
	if again.Epoch != e.Epoch {
		again = Restarts{}
	}
	for _, h := range held {
		if h.Labels.Epoch != e.Epoch || h.State != runtime.Exited || h.FinishedAt.Before(ended) {
			continue
		}
		ended = h.FinishedAt
		if _, asked := l.StopAsked[h.ID]; !asked {
			code = h.ExitCode
		}
		if !h.StartedAt.IsZero() && ended.Sub(h.StartedAt) >= record.SteadyAfter {
			again.Count = 0
		}
	}
	if again.At.After(ended) {
		ended = again.At
	}
	ends := func(again bool) []action.Action {
		if !a.State.Final() {
			return nil // only the owner of the attempt writes its record
		}
		return []action.Action{action.Serve{Key: k, Epoch: a.Epoch(), Restart: again}}
	}
	spec := l.Jobs[k.Job].SpecOf(e.Hash)
	if spec == nil || l.DrainExpired {
		return ends(false)
	}
	v := runtime.AfterExit(*spec, code, again.Count)
	switch wait := ended.Add(v.Delay).Sub(l.Now); {
	case v.State != api.Running:
		return ends(false)
	case a.State.Final() && !e.StartedAt.IsZero():
		return ends(true)
	case wait > 0 && wait <= v.Delay, l.Overfull: // or the clock was set back
		return nil
	}
	return []action.Action{action.Start{Key: k, Epoch: e.Epoch, Restarts: again.Count + 1, Earlier: true}}
}

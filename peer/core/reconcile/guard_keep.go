package reconcile

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// mayWrite reports whether tasks of a slot may write to its volumes, see [Core.Promise].
func (l *State) mayWrite(k record.SlotKey, runs bool) bool {
	return l.MayWrite == nil || l.MayWrite(k, runs)
}

// awaitMembers has an attempt wait until its node reaches enough other members. H is its container if that still runs.
func (l *State) awaitMembers(k record.SlotKey, a *record.Assignment, h *action.Container) (out []action.Action) {
	why := reason.New(reason.NoQuorum, l.Name).String()
	if !a.AwaitsQuorum() {
		state := a.State
		if state == api.Running {
			state = api.Starting
		}
		out = append(out, action.Report{Key: k, Epoch: a.Epoch(), State: state, Reason: why})
	}
	if h != nil && h.State != runtime.Exited {
		out = append(out, action.Stop{Container: *h, Grace: l.grace(h), Why: reason.FromText(why)})
	}
	return out
}

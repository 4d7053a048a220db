package reconcile

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// answerWait is how long a node leaves the note of an award to itself undecided. Then it
// declines, since the award may have been lost, and refuses the award if it still arrives.
const answerWait = 15 * time.Second

// undecided decides about an award to this node of which only the note has arrived.
func (l *State) undecided(k record.SlotKey, a *record.Assignment) []action.Action {
	if l.Wanted(k) && l.Now.Sub(l.Changed(k)) < answerWait {
		return nil
	}
	return []action.Action{action.Report{Key: k, Epoch: a.Epoch(), State: api.Stopped, Reason: "the award did not arrive", Declined: true}}
}

// vanished decides about a task that runs at most once, was about to start, and has no
// container. It may have run. An engine may also be about to start it for an earlier run of the
// agent.
func (l *State) vanished(k record.SlotKey, a *record.Assignment) []action.Action {
	if l.Now.Sub(l.Changed(k)) < answerWait {
		return nil
	}
	return []action.Action{action.Report{Key: k, Epoch: a.Epoch(), State: api.Failed, Reason: "its container is gone; it may have run"}}
}

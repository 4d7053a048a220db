package reconcile

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// awaitDisk has an attempt wait until a file system is mounted.
func (l *State) awaitDisk(k record.SlotKey, a *record.Assignment, point string) []action.Action {
	why := reason.New(reason.DiskMissing, point, k, l.Name).String()
	state := a.State
	if state == api.Running {
		state = api.Starting
	}
	if a.State == state && a.Reason == why {
		return nil
	}
	return []action.Action{action.Report{Key: k, Epoch: a.Epoch(), State: state, Reason: why}}
}

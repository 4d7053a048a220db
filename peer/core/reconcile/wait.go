package reconcile

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// mustWait reports whether the attempt a cannot start yet because of other containers: an old instance has to exit first,
// or a container of the slot is about to be adopted.
func (s *State) mustWait(k record.SlotKey, a *record.Assignment, containers []action.Container) bool {
	stopFirst := a.StopFirst || s.Jobs[k.Job].Spec.StopFirst()
	return s.dataInUse(k) || slices.ContainsFunc(containers, func(c action.Container) bool {
		mustExit := (stopFirst || len(c.Kept) > 0) && c.State != runtime.Exited
		return mustExit || s.outranks(&c, a)
	})
}

// awaitRoom lets the attempt a wait while other tasks on this node are stopping to free capacity for it. If no task is stopping, the
// capacity will never become free, so awaitRoom ends the attempt.
func (s *State) awaitRoom(k record.SlotKey, a *record.Assignment, containers []action.Container) []action.Action {
	for key, other := range s.Slots {
		if s.isEnding(key, other) {
			return nil
		}
	}

	r := giveBack(k, a, containers, reason.New(reason.RoomNotMade).String())
	r.Declined = s.Jobs[k.Job].Lifecycle().AtMostOnce // it has not run
	return []action.Action{r}
}

// dataInUse reports whether a task of another incarnation of the job, which is being stopped, may still write to the data
// of slot k.
func (s *State) dataInUse(k record.SlotKey) bool {
	spec := &s.Jobs[k.Job].Spec
	usesData := spec.Writes() || len(spec.AnonymousVolumes()) > 0
	return usesData && slices.ContainsFunc(s.Containers, func(c action.Container) bool {
		return c.Key().Pin() == k.Pin() && c.Labels.Incarnation != k.Incarnation && c.State != runtime.Exited
	})
}

// mayWrite reports whether this node holds the leases for the volumes of slot k, for a task that runs already or for one
// that is to start.
func (s *State) mayWrite(k record.SlotKey, runs bool) bool {
	return s.MayWrite == nil || s.MayWrite(k, runs)
}

// awaitQuorum returns the actions that make the attempt a wait until a quorum grants this node the leases for its volumes.
// Its container c, which may be nil, is stopped if it still runs.
func (s *State) awaitQuorum(k record.SlotKey, a *record.Assignment, c *action.Container) (out []action.Action) {
	why := reason.New(reason.NoQuorum, s.Name)
	if !a.AwaitsQuorum() {
		state := a.State
		if state == api.Running {
			state = api.Starting
		}
		out = append(out, action.Report{Key: k, Epoch: a.Epoch(), State: state}.Because(why))
	}

	if c != nil && c.State != runtime.Exited {
		out = append(out, action.Stop{Container: *c, Grace: s.grace(c), Why: why})
	}
	return out
}

// startAfterQuorum returns the action that starts an attempt once its node has the leases again. Waiting for them does not count as a
// restart. A reboot does, and since every task with leases waits after a reboot, this is where that restart is counted. The attempt's
// previous container c may be nil.
func startAfterQuorum(k record.SlotKey, a *record.Assignment, c *action.Container) action.Start {
	if c != nil && c.Interrupted {
		return action.Start{Key: k, Epoch: a.Epoch(), Restarts: a.Restarts + 1, Why: describeExit(c)}
	}
	return action.Start{Key: k, Epoch: a.Epoch(), Restarts: a.Restarts, Why: "too few nodes were reachable"}
}

// awaitDisk returns the report that the attempt a waits until a file system is mounted at point, or nothing if its record
// says so already. A task that started on the bare mount point would begin with no data.
func (s *State) awaitDisk(k record.SlotKey, a *record.Assignment, point string) []action.Action {
	why := reason.New(reason.DiskMissing, point, k, s.Name)
	state := a.State
	if state == api.Running {
		state = api.Starting
	}
	if a.State == state && a.Reason == why.String() {
		return nil
	}
	return []action.Action{action.Report{Key: k, Epoch: a.Epoch(), State: state}.Because(why)}
}

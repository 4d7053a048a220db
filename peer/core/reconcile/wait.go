package reconcile

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// mustWait reports whether other containers keep the attempt from starting. Either an old instance has to exit first, or a container is
// newer than the slot's record and is about to be adopted.
func (s *State) mustWait(k record.SlotKey, a *record.Assignment, containers []action.Container) bool {
	stopFirst := a.StopFirst || s.Jobs[k.Job].Spec.StopFirst()
	return s.dataInUse(k) || slices.ContainsFunc(containers, func(c action.Container) bool {
		mustExit := (stopFirst || len(c.Kept) > 0) && c.State != runtime.Exited
		return mustExit || s.outranks(&c, a)
	})
}

// awaitPreemption handles an attempt that is waiting for preempted tasks to free capacity. It does nothing while any task on this node is
// stopping. If none is, the capacity will never become free, so it ends the attempt.
func (s *State) awaitPreemption(k record.SlotKey, a *record.Assignment, containers []action.Container) []action.Action {
	for key, other := range s.Slots {
		if s.mustStop(key, other) {
			return nil
		}
	}

	r := abandonAttempt(k, a, containers, reason.New(reason.PreemptionInsufficient).String())
	r.Declined = s.Jobs[k.Job].Lifecycle().AtMostOnce // the task never ran, so it may be awarded again
	return []action.Action{r}
}

// dataInUse reports whether a container from another incarnation of the job has not exited yet, and may still write to the slot's data.
func (s *State) dataInUse(k record.SlotKey) bool {
	spec := &s.Jobs[k.Job].Spec
	usesData := spec.Writes() || len(spec.AnonymousVolumes()) > 0
	return usesData && slices.ContainsFunc(s.Containers, func(c action.Container) bool {
		return c.Key().Pin() == k.Pin() && c.Labels.Incarnation != k.Incarnation && c.State != runtime.Exited
	})
}

// mayWrite reports whether this node holds the leases for the slot's volumes. The flag is true for a running task, and false for a task
// that is about to start.
func (s *State) mayWrite(k record.SlotKey, running bool) bool {
	return s.MayWrite == nil || s.MayWrite(k, running)
}

// awaitQuorum suspends an attempt until a quorum grants this node the leases for its volumes. It reports the attempt as waiting, and
// stops the container if it is still running. The container may be nil.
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

// startAfterQuorum returns the action that starts an attempt after its node has regained the volume leases. Waiting for leases does not
// count as a restart, but a host reboot does. The reboot is counted here because every task with leases waits after one. The previous
// container may be nil.
func startAfterQuorum(k record.SlotKey, a *record.Assignment, c *action.Container) action.Start {
	if c != nil && c.Interrupted {
		return action.Start{Key: k, Epoch: a.Epoch(), Restarts: a.Restarts + 1, Why: describeExit(c)}
	}
	return action.Start{Key: k, Epoch: a.Epoch(), Restarts: a.Restarts, Why: "too few nodes were reachable"}
}

// awaitDisk reports that the attempt is waiting for a file system at the mount point, unless the record already shows this. A task that
// started on the bare mount point would have no data.
func (s *State) awaitDisk(k record.SlotKey, a *record.Assignment, mountPoint string) []action.Action {
	why := reason.New(reason.DiskMissing, mountPoint, k, s.Name)
	state := a.State
	if state == api.Running {
		state = api.Starting
	}
	if a.State == state && a.Reason == why.String() {
		return nil
	}
	return []action.Action{action.Report{Key: k, Epoch: a.Epoch(), State: state}.Because(why)}
}

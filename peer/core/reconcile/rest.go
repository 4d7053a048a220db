package reconcile

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A job is at rest if it needs no action, and that stays so until its records or its containers
// change. A new rule that reads anything else, such as the time, other nodes or other jobs, must
// exclude its cases here. The simulator reports a rule that does not.

// Unsettled returns the jobs in the state that are not at rest. The caller may leave the others out
// of later states, until they change, their logs expire, or DrainExpired or EarlierRun changes.
func (s *State) Unsettled() map[string]bool {
	unsettled := map[string]bool{}
	containersBySlot := action.BySlot(s.Containers)
	examine := func(key record.SlotKey) {
		if !unsettled[key.Job] && !s.isAtRest(key, containersBySlot[key]) {
			unsettled[key.Job] = true
		}
	}

	for key := range s.Slots {
		examine(key)
	}
	for key := range containersBySlot {
		if s.Slots[key] == nil {
			examine(key)
		}
	}
	return unsettled
}

// isAtRest reports whether a slot is at rest, given all of its local containers.
func (s *State) isAtRest(key record.SlotKey, containers []action.Container) bool {
	if s.Busy[key] || len(s.UnresponsiveDrivers) > 0 {
		return false
	}

	job := s.Jobs.Get(key.Job)
	if job == nil || job.Removed || job.Incarnation() < key.Incarnation {
		return len(containers) == 0 && !s.hasWorkHere(key)
	}
	if job.Lifecycle().Global {
		return false // the node's state decides whether the task is wanted
	}

	attempt := s.Slots[key]
	var steady *action.Container
	if s.hasWorkHere(key) {
		steady = s.steadyContainer(job, attempt, containers)
		if steady == nil || len(s.reconcileSlot(key, attempt, containers)) > 0 {
			return false
		}
	}

	// When any other container stops depends on timers and on other nodes.
	for i := range containers {
		if container := &containers[i]; container != steady && container.State != runtime.Exited {
			return false
		}
	}
	return len(s.reconcileStrays(key, containers)) == 0
}

// hasWorkHere reports whether this node has to run the slot's attempt, or an old instance that has
// not been replaced yet.
func (s *State) hasWorkHere(key record.SlotKey) bool {
	if !s.belongsToCurrentJob(key) || !s.isAssignedHere(key) {
		return false
	}

	attempt := s.Slots[key]
	if attempt.Owner() == s.Self && !attempt.State.Final() {
		return true
	}
	return !s.Jobs.Get(key.Job).Removed && attempt.State != api.Complete && !attempt.Good()
}

// steadyContainer returns the container of an attempt that runs well on this node, and needs no
// supervision while the container stays the same. Otherwise it returns nil.
func (s *State) steadyContainer(job *record.Job, attempt *record.Assignment, containers []action.Container) *action.Container {
	if attempt.Owner() != s.Self || !attempt.Good() || attempt.NeverWorked || !s.Wanted(attempt.Key) {
		return nil
	}

	// Leases, time limits and the networks of other tasks are checked at every tick.
	spec := job.SpecOfTask(attempt)
	hasData := len(spec.Data()) > 0 || len(spec.NamedVolumes(attempt.Key.Slot)) > 0
	if hasData || job.Spec.TimeLimit > 0 || spec.NetworkOf() != "" {
		return nil
	}

	container := action.ContainerOf(attempt, containers)
	if container == nil || container.State != runtime.Running {
		return nil
	}
	return container
}

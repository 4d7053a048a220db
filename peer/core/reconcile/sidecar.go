package reconcile

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A sidecar joins the network namespace of another job's task, called its network owner. Package world places both on
// the same node. This file ensures that the sidecar runs in the owner's current namespace.

// NetworkOwners finds the task whose network namespace a sidecar joins, given the sidecar's spec and slot number. It
// returns that task's slot and its running containers, oldest first.
func NetworkOwners(
	spec *api.Job, sidecarSlot int, jobs index.Map[*record.Job], containers []action.Container,
) (record.SlotKey, []action.Container) {
	ownerJob := jobs.Get(spec.NetworkOf())
	if ownerJob == nil {
		return record.SlotKey{Job: spec.NetworkOf()}, nil
	}

	ownerSlot := ownerJob.NetworkSlot(sidecarSlot)
	var running []action.Container
	for _, container := range containers {
		if container.Key() == ownerSlot && container.State == runtime.Running {
			running = append(running, container)
		}
	}

	// A server's clients reach only the new instance, so that needs the sidecar first. A worker keeps it to finish its work.
	isServer := len(ownerJob.Spec.Ports) > 0 || len(ownerJob.Spec.Domains) > 0
	if isServer && slices.ContainsFunc(running, func(c action.Container) bool { return !c.Stopping }) {
		running = slices.DeleteFunc(running, func(c action.Container) bool { return c.Stopping })
	}

	slices.SortFunc(running, func(a, b action.Container) int { return cmp.Compare(a.Labels.Epoch, b.Labels.Epoch) })
	return ownerSlot, running
}

// lacksNetwork reports whether the attempt is a sidecar that cannot start, because the task whose network it shares is
// not running on this node.
func (s *State) lacksNetwork(key record.SlotKey, attempt *record.Assignment) bool {
	spec := s.Jobs.Get(key.Job).SpecOfTask(attempt)
	if spec.NetworkOf() == "" {
		return false
	}
	_, running := NetworkOwners(spec, key.Slot, s.Jobs, s.Containers)
	return len(running) == 0
}

// awaitNetwork handles a sidecar that cannot start because its owner is not running. The owner is the task whose
// network the sidecar shares. The sidecar waits if the owner is still assigned to this node, and otherwise gives up its
// assignment.
func (s *State) awaitNetwork(key record.SlotKey, attempt *record.Assignment, containers []action.Container) []action.Action {
	job := s.Jobs.Get(key.Job)
	ownerSlot, _ := NetworkOwners(job.SpecOfTask(attempt), key.Slot, s.Jobs, nil)
	if s.isAssignedHere(ownerSlot) {
		return reportWaitingOnce(key, attempt, reason.New(reason.AwaitsNetworkOwner, ownerSlot))
	}

	why := fmt.Sprintf("%s, whose network this task shares, no longer runs on this node", ownerSlot)
	report := abandonAttempt(key, attempt, containers, why)

	// An at-most-once task that never ran may be assigned again.
	report.Declined = attempt.State == api.Accepted && job.Lifecycle().AtMostOnce
	return []action.Action{report}
}

// isAssignedHere reports whether the slot's record places an unfinished attempt or an old instance on this node.
func (s *State) isAssignedHere(key record.SlotKey) bool {
	attempt := s.Slots[key]
	if attempt == nil {
		return false
	}
	if attempt.Owner() == s.Self && !attempt.State.Final() {
		return true
	}
	return attempt.OldInstance != nil && attempt.OldInstance.Node == s.Self
}

// whyNetworkLost returns a reason to stop a sidecar if the task whose network it shares now runs in a new network
// namespace. Otherwise it returns nil.
func (s *State) whyNetworkLost(key record.SlotKey, attempt *record.Assignment, container *action.Container) *reason.Reason {
	job := s.Jobs.Get(key.Job)
	spec := job.SpecOfTask(attempt)
	if spec.NetworkOf() == "" {
		return nil // not a sidecar
	}
	if job.MustNotRepeat(attempt) {
		return nil // the task could not be restarted
	}

	ownerSlot, owners := NetworkOwners(spec, key.Slot, s.Jobs, s.Containers)
	if len(owners) == 0 {
		return nil
	}
	for _, owner := range owners {
		stillAttached := !container.LeftNetworkOf(&owner)
		if stillAttached {
			return nil
		}
	}
	return reason.New(reason.NetworkOwnerRestarted, ownerSlot)
}

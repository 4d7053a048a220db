package reconcile

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A sidecar joins the network namespace of another job's task, called its network owner. Package world places both on the same node.
// This file ensures that the sidecar runs in the owner's current namespace.

// NetworkOwners finds the task whose network namespace a sidecar joins, given the sidecar's spec and slot number. It returns that
// task's slot and its running containers, oldest first.
func NetworkOwners(
	spec *api.Job, sidecarSlot int, jobs map[string]*record.Job, containers []action.Container,
) (slot record.SlotKey, running []action.Container) {
	owner := jobs[spec.NetworkOf()]
	if owner == nil {
		return record.SlotKey{Job: spec.NetworkOf()}, nil
	}

	slot = owner.NetworkSlot(sidecarSlot)
	for _, c := range containers {
		if c.Key() == slot && c.State == runtime.Running {
			running = append(running, c)
		}
	}
	slices.SortFunc(running, func(a, b action.Container) int { return cmp.Compare(a.Labels.Epoch, b.Labels.Epoch) })
	return slot, running
}

// lacksNetwork reports whether the attempt is a sidecar that cannot start, because the task whose network it shares is not running on
// this node.
func (s *State) lacksNetwork(k record.SlotKey, a *record.Assignment) bool {
	spec := s.Jobs[k.Job].SpecFor(a)
	if spec.NetworkOf() == "" {
		return false
	}
	_, running := NetworkOwners(spec, k.Slot, s.Jobs, s.Containers)
	return len(running) == 0
}

// awaitNetwork handles a sidecar that cannot start because the task whose network it shares is not running. If that task is still
// assigned to this node, the sidecar is reported as waiting. Otherwise the sidecar's attempt ends.
func (s *State) awaitNetwork(k record.SlotKey, a *record.Assignment, containers []action.Container) []action.Action {
	slot, _ := NetworkOwners(s.Jobs[k.Job].SpecFor(a), k.Slot, s.Jobs, nil)
	owner := s.Slots[slot]
	latestHere := owner != nil && owner.Owner() == s.Self && !owner.State.Final()
	earlierHere := owner != nil && owner.Earlier != nil && owner.Earlier.Node == s.Self
	if !latestHere && !earlierHere {
		r := abandonAttempt(k, a, containers, fmt.Sprintf("%s, whose network this task shares, no longer runs on this node", slot))
		r.Declined = a.State == api.Accepted && s.Jobs[k.Job].Lifecycle().AtMostOnce // the task never ran, so it may be awarded again
		return []action.Action{r}
	}

	r := action.Report{Key: k, Epoch: a.Epoch(), State: a.State}.Because(reason.New(reason.AwaitsNetworkOwner, slot))
	if r.State == api.Running {
		r.State = api.Starting
	}
	if a.State == r.State && a.Reason == r.Reason {
		return nil
	}
	return []action.Action{r}
}

// whyNetworkLost returns a reason to stop a sidecar whose network namespace is obsolete, because the task that owned it now runs in a
// new one. It returns nil otherwise, and always for at-most-once tasks, which cannot be restarted.
func (s *State) whyNetworkLost(k record.SlotKey, a *record.Assignment, c *action.Container) *reason.Reason {
	j := s.Jobs[k.Job]
	if j.SpecFor(a).NetworkOf() == "" || j.Lifecycle().AtMostOnce {
		return nil
	}
	slot, running := NetworkOwners(j.SpecFor(a), k.Slot, s.Jobs, s.Containers)
	if len(running) == 0 || slices.ContainsFunc(running, func(owner action.Container) bool { return !c.LeftNetworkOf(&owner) }) {
		return nil
	}
	return reason.New(reason.NetworkOwnerRestarted, slot)
}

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

// A sidecar is a task that joins the network of a task of another job, its network owner. Package world puts both on one
// node. The code here has the sidecar start in the network that its owner has now.

// NetworkOwners returns the slot whose network slot i of a job with that spec joins, and those of the given containers that
// run for that slot, the newest last.
func NetworkOwners(
	spec *api.Job, i int, jobs map[string]*record.Job, containers []action.Container,
) (slot record.SlotKey, running []action.Container) {
	owner := jobs[spec.NetworkOf()]
	if owner == nil {
		return record.SlotKey{Job: spec.NetworkOf()}, nil
	}

	slot = owner.NetworkSlot(i)
	for _, c := range containers {
		if c.Key() == slot && c.State == runtime.Running {
			running = append(running, c)
		}
	}
	slices.SortFunc(running, func(a, b action.Container) int { return cmp.Compare(a.Labels.Epoch, b.Labels.Epoch) })
	return slot, running
}

// lacksNetwork reports whether the attempt a is a sidecar that cannot start, since its network owner does not run on this
// node.
func (s *State) lacksNetwork(k record.SlotKey, a *record.Assignment) bool {
	spec := s.Jobs[k.Job].SpecFor(a)
	if spec.NetworkOf() == "" {
		return false
	}
	_, running := NetworkOwners(spec, k.Slot, s.Jobs, s.Containers)
	return len(running) == 0
}

// awaitNetwork returns the report that the sidecar a waits for its network owner, or ends the attempt if that owner is no
// longer to run on this node.
func (s *State) awaitNetwork(k record.SlotKey, a *record.Assignment, containers []action.Container) []action.Action {
	slot, _ := NetworkOwners(s.Jobs[k.Job].SpecFor(a), k.Slot, s.Jobs, nil)
	owner := s.Slots[slot]
	latestHere := owner != nil && owner.Owner() == s.Self && !owner.State.Final()
	earlierHere := owner != nil && owner.Earlier != nil && owner.Earlier.Node == s.Self
	if !latestHere && !earlierHere {
		r := giveBack(k, a, containers, fmt.Sprintf("%s, whose network this task shares, no longer runs on this node", slot))
		r.Declined = a.State == api.Accepted && s.Jobs[k.Job].Lifecycle().AtMostOnce // it has not run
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

// whyNetworkLost says that the sidecar in the container c is in a network that is gone, while its network owner runs with a
// new one. It returns nil otherwise.
func (s *State) whyNetworkLost(k record.SlotKey, a *record.Assignment, c *action.Container) *reason.Reason {
	j := s.Jobs[k.Job]
	if j.SpecFor(a).NetworkOf() == "" || j.Lifecycle().AtMostOnce {
		return nil
	}
	slot, running := NetworkOwners(j.SpecFor(a), k.Slot, s.Jobs, s.Containers)
	if len(running) == 0 || slices.ContainsFunc(running, func(owner action.Container) bool { return !c.LeftNetworkOf(&owner) }) {
		return nil
	}
	return reason.New(reason.NewNetwork, slot)
}

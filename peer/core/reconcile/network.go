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

// NetworkOwners returns the slot that lends its network to slot i of a job with that specification, and its running
// containers among those of this node, the newest last.
func NetworkOwners(spec *api.Job, i int, jobs map[string]*record.Job, held []action.Container) (slot record.SlotKey, running []action.Container) {
	lender := jobs[spec.NetworkOf()]
	if lender == nil {
		return record.SlotKey{Job: spec.NetworkOf()}, nil
	}
	slot = lender.NetworkSlot(i)
	for _, h := range held {
		if h.Key() == slot && h.State == runtime.Running {
			running = append(running, h)
		}
	}
	slices.SortFunc(running, func(a, b action.Container) int { return cmp.Compare(a.Labels.Epoch, b.Labels.Epoch) })
	return slot, running
}

// lacksNetwork reports whether an attempt cannot start, since its lender does not run here.
func (l *State) lacksNetwork(k record.SlotKey, a *record.Assignment) bool {
	spec := l.Jobs[k.Job].SpecFor(a)
	if spec.NetworkOf() == "" {
		return false
	}
	_, running := NetworkOwners(spec, k.Slot, l.Jobs, l.Containers)
	return len(running) == 0
}

// awaitNetwork has an attempt wait for its lender, or ends it if that is not to run here any more.
func (l *State) awaitNetwork(k record.SlotKey, a *record.Assignment, held []action.Container) []action.Action {
	slot, _ := NetworkOwners(l.Jobs[k.Job].SpecFor(a), k.Slot, l.Jobs, nil)
	b := l.Slots[slot]
	if b == nil || (b.Owner() != l.Self || b.State.Final()) && (b.Earlier == nil || b.Earlier.Node != l.Self) {
		r := givenBack(k, a, held, fmt.Sprintf("%s, whose network it uses, does not run here any more", slot))
		r.Declined = a.State == api.Accepted && l.Jobs[k.Job].Lifecycle().AtMostOnce // it has not run
		return []action.Action{r}
	}
	r := action.Report{Key: k, Epoch: a.Epoch(), State: a.State, Reason: api.AwaitsNetwork + slot.String()}
	if r.State == api.Running {
		r.State = api.Starting
	}
	if a.State == r.State && a.Reason == r.Reason {
		return nil
	}
	return []action.Action{r}
}

// lostNetwork says that a guest runs in a network that is gone, and that its lender has another one now, or nil.
func (l *State) lostNetwork(k record.SlotKey, a *record.Assignment, h *action.Container) *reason.Reason {
	j := l.Jobs[k.Job]
	if j.SpecFor(a).NetworkOf() == "" || j.Lifecycle().AtMostOnce {
		return nil
	}
	slot, running := NetworkOwners(j.SpecFor(a), k.Slot, l.Jobs, l.Containers)
	if len(running) == 0 || slices.ContainsFunc(running, func(lender action.Container) bool { return !h.LeftNetworkOf(&lender) }) {
		return nil
	}
	return reason.New(reason.NewNetwork, slot)
}

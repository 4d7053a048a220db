package core

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// whyGuestStaysOfWorld says that a guest stays on a node that drains or leaves, since its lender does, or nil.
func whyGuestStaysOfWorld(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	lender := w.Job(j.Spec.NetworkOf())
	if lender == nil || lender.Spec.NetworkOf() != "" {
		return nil
	}
	slot := lender.NetworkSlot(a.Key.Slot)
	if b := w.Slots(slot); b == nil || b.Owner() != a.Owner() || whyDataStaysOfWorld(w, lender, b) == nil {
		return nil
	}
	return reason.New(reason.SidecarStays, slot)
}

// notMovableOfWorld returns the error for a slot that orch move cannot move, since it runs where another one has to.
func notMovableOfWorld(w *world.World, j *record.Job, k record.SlotKey) *api.Error {
	h := w.Holders(j, k)
	if h == nil || w.DataHolders(j, k) != nil {
		return nil
	}
	return api.Errorf(api.NotMovable, "%s runs with another task: %s", k, h.Why).WithHint("move that task, and %s follows", k)
}

// lendersOf returns the slot that lends its network to slot i of a job with that specification, and its running
// containers among those of this node, the newest last.
func lendersOf(spec *api.Job, i int, jobs map[string]*record.Job, held []action.Container) (slot record.SlotKey, running []action.Container) {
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

// networkFor returns the ID of the container whose network a task made from spec uses, or "".
func (c *Core) networkFor(spec *api.Job, i int) string {
	if spec.NetworkOf() == "" {
		return ""
	}
	if _, running := lendersOf(spec, i, c.index.Jobs, c.listing.Containers); len(running) > 0 {
		return running[len(running)-1].ID
	}
	return ""
}

// lacksNetwork reports whether an attempt cannot start, since its lender does not run here.
func (l *Local) lacksNetwork(k record.SlotKey, a *record.Assignment) bool {
	spec := l.Jobs[k.Job].SpecFor(a)
	if spec.NetworkOf() == "" {
		return false
	}
	_, running := lendersOf(spec, k.Slot, l.Jobs, l.Containers)
	return len(running) == 0
}

// awaitNetwork has an attempt wait for its lender, or ends it if that is not to run here any more.
func (l *Local) awaitNetwork(k record.SlotKey, a *record.Assignment, held []action.Container) []action.Action {
	slot, _ := lendersOf(l.Jobs[k.Job].SpecFor(a), k.Slot, l.Jobs, nil)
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
func (l *Local) lostNetwork(k record.SlotKey, a *record.Assignment, h *action.Container) *reason.Reason {
	j := l.Jobs[k.Job]
	if j.SpecFor(a).NetworkOf() == "" || j.Lifecycle().AtMostOnce {
		return nil
	}
	slot, running := lendersOf(j.SpecFor(a), k.Slot, l.Jobs, l.Containers)
	if len(running) == 0 || slices.ContainsFunc(running, func(lender action.Container) bool { return !h.LeftNetworkOf(&lender) }) {
		return nil
	}
	return reason.New(reason.NewNetwork, slot)
}

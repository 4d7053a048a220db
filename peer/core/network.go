package core

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// guests yields the slots that use the network of slot k of j.
func (w *World) guests(j *record.Job, k record.SlotKey) iter.Seq2[*record.Job, record.SlotKey] {
	return func(yield func(*record.Job, record.SlotKey) bool) {
		if w.Guests == nil {
			return
		}
		for _, g := range w.Guests(j.Spec.Name) {
			if (k.Slot < g.Spec.Replicas || g.Lifecycle().Global) && !yield(g, g.Slot(k.Slot)) {
				return
			}
			for i := j.Spec.Replicas; k.Slot == 0 && !j.Lifecycle().Global && i < g.Spec.Replicas; i++ {
				if !yield(g, g.Slot(i)) {
					return
				}
			}
		}
	}
}

// lenderOf returns the node on which the lender of slot k of j runs. If there is none, why says so.
func (w *World) lenderOf(j *record.Job, k record.SlotKey) (at api.NodeID, why *reason.Reason) {
	lender := w.Job(j.Spec.NetworkOf())
	if lender == nil || lender.Removed {
		return "", reason.New(reason.NoNetworkOwner, j.Spec.NetworkOf())
	}
	slot := lender.NetworkSlot(k.Slot)
	a := w.Slots(slot)
	switch e := w.Earlier(lender, slot); {
	case !w.Wants(lender, slot.Slot):
		return "", reason.New(reason.NetworkOwnerEnds, slot)
	case e != nil && w.Node(e.Node).Up():
		at = e.Node // until the next one is good
	case a != nil && a.State == api.Running && w.Node(a.Owner()).Up():
		at = a.Owner()
	default:
		return "", reason.New(reason.AwaitsNetworkOwner, slot)
	}
	return at, reason.New(reason.HasNetwork, w.NameOf(at), slot)
}

// withLender returns the node of the lender of slot k of j, if that has the data of the slot: own are the nodes that
// have it, or nil.
func (w *World) withLender(j *record.Job, k record.SlotKey, own *holders) *holders {
	at, why := w.lenderOf(j, k)
	switch {
	case at == "":
		return &holders{has: why, guest: true}
	case own == nil || slices.Contains(own.nodes, at):
		return &holders{nodes: []api.NodeID{at}, has: why, guest: true}
	}
	return &holders{has: reason.New(reason.NetworkOwnerApart, own.has, why, k, w.NameOf(at)), guest: true}
}

// withGuests returns the nodes that have the data of the guests of slot k of j, or nil if they have none. If no node has
// all, the first guests count.
func (w *World) withGuests(j *record.Job, k record.SlotKey) (all *holders) {
	for guest, slot := range w.guests(j, k) {
		h := w.dataHolders(guest, slot)
		if h == nil || len(h.nodes) == 0 {
			continue
		}
		has := reason.New(reason.SidecarHas, slot, strings.ReplaceAll(h.has.String(), " has its ", " has the "))
		if all == nil {
			all = &holders{nodes: h.nodes, has: has, of: slot}
			continue
		}
		both := slices.DeleteFunc(slices.Clone(all.nodes), func(id api.NodeID) bool { return !slices.Contains(h.nodes, id) })
		if len(both) > 0 {
			all.nodes, all.has = both, reason.New(reason.OneAndOther, all.has, has)
		}
	}
	return all
}

// whyGuestStays says that a guest stays on a node that drains or leaves, since its lender does, or nil.
func (w *World) whyGuestStays(j *record.Job, a *record.Assignment) *reason.Reason {
	lender := w.Job(j.Spec.NetworkOf())
	if lender == nil || lender.Spec.NetworkOf() != "" {
		return nil
	}
	slot := lender.NetworkSlot(a.Key.Slot)
	if b := w.Slots(slot); b == nil || b.Owner() != a.Owner() || w.whyDataStays(lender, b) == nil {
		return nil
	}
	return reason.New(reason.SidecarStays, slot)
}

// whyCutOff says why a guest that runs has no network, or nil.
func (w *World) whyCutOff(j *record.Job, a *record.Assignment) *reason.Reason {
	if w.Job == nil || j.Spec.NetworkOf() == "" || a.State != api.Running {
		return nil
	}
	if at, why := w.lenderOf(j, a.Key); at != a.Owner() {
		return reason.New(reason.CutOff, why)
	}
	return nil
}

// notMovable returns the error for a slot that orch move cannot move, since it runs where another one has to.
func (w *World) notMovable(j *record.Job, k record.SlotKey) *api.Error {
	h := w.holders(j, k)
	if h == nil || w.dataHolders(j, k) != nil {
		return nil
	}
	return api.Errorf(api.NotMovable, "%s runs with another task: %s", k, h.has).WithHint("move that task, and %s follows", k)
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

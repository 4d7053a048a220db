package core

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A task can have data in volumes without a name, where its image says so. They do not hold the task as named
// volumes do: when its node dies, leaves or drains, the task starts elsewhere without them. But as long as the
// node lives, the next attempt starts there, after the one before it has ended, and finds them.

// keepers returns the nodes that are to have slot k of j: those with its data, see holders, or else the one with its
// unnamed volumes or those of its guests, or with a copy that runs as j wants it. It returns nil if any node will do.
func (w *World) keepers(j *record.Job, k record.SlotKey) *holders {
	if h := w.holders(j, k); h != nil || j == nil {
		return h
	}
	if h := w.keeps(j, k); h != nil {
		return h
	}
	for guest, slot := range w.guests(j, k) {
		if h := w.keeps(guest, slot); h != nil {
			return h
		}
	}
	return nil
}

// keeps returns the node that has the unnamed volumes of slot k of j, or a copy that runs as j wants it, unless that is to
// give them up. It returns nil if there is none.
func (w *World) keeps(j *record.Job, k record.SlotKey) *holders {
	a := w.Slots(k)
	if a == nil || j.Lifecycle().Batch {
		return nil
	}
	if a.EarlierRuns(j) {
		before := *a
		before.Stamp.Mid = string(a.Earlier.Node)
		if w.mayStay(j, &before) {
			return &holders{nodes: []api.NodeID{before.Owner()}, has: reason.New(reason.StillRuns, w.NameOf(before.Owner()))}
		}
	}
	if a.AnonymousVolumes == "" || !w.mayStay(j, a) {
		return nil
	}
	return &holders{nodes: []api.NodeID{a.Owner()}, has: reason.New(reason.HasData, w.NameOf(a.Owner()), a.AnonymousVolumes)}
}

// mayStay reports whether the owner of a slot can have its next attempt too.
func (w *World) mayStay(j *record.Job, a *record.Assignment) bool {
	n := w.Node(a.Owner())
	return n.Up() && !n.Moving() && !n.Cordoned() && w.whyDriverLost(j, a) == nil && w.whyMisplaced(j, a) == nil
}

// continued returns the id of the container of an earlier attempt that a start is to start again, or "". That is so after
// `orch restart` and after `orch stop`, if the task had to end before it starts again: as with Docker, it then has all of its
// files. A container whose task has failed, or has been on another node since, does not start again. Nor does one that has read copies.
func (c *Core) continued(j *record.Job, a *record.Assignment, s action.Start) string {
	if a.ReusedContainer != "" && a.Epoch() == s.Epoch {
		return a.ReusedContainer
	}
	if a.Epoch() != s.Epoch || a.Hash != j.Hash || a.Failures > 0 || a.Since == 0 || j.Lifecycle().Batch || len(j.Spec.CopiesRead(s.Key.Slot)) > 0 || c.containerIn(s.Key, s.Epoch) != "" {
		return ""
	}
	var last *action.Container
	for i := range c.listing.Containers {
		if h := &c.listing.Containers[i]; h.Key() == s.Key && (last == nil || h.Labels.Epoch > last.Labels.Epoch) {
			last = h
		}
	}
	if last == nil || last.State != runtime.Exited || last.StartedAt.IsZero() || last.Labels.Epoch < a.Since || last.Driver != j.Spec.Driver || j.SpecOf(last.Labels.TemplateHash) != &j.Spec {
		return ""
	}
	return last.ID
}

// TemplateOf returns the template hash of the task that a container of this node runs. Its labels have an earlier one if it
// was started again for another attempt.
func (w *World) TemplateOf(h *runtime.Container) string {
	if j := w.index.Jobs[h.Labels.Job]; j != nil && j.Incarnation() == h.Labels.Life {
		if a := w.index.Slot(j.Slot(h.Labels.Slot)); a != nil && a.Owner() == w.Self && a.ReusedContainer == h.ID {
			return a.Hash
		}
	}
	return h.Labels.TemplateHash
}

// endsAnyFirst reports whether this node runs a task in slots of a call that has to end before the next one starts.
func (c *Core) endsAnyFirst(call bidding.Call) bool {
	return slices.ContainsFunc(c.listing.Containers, func(h action.Container) bool {
		return endsFirst(call.Job, &h) && h.State != runtime.Exited && h.Labels.Job == call.Job.Name && h.Labels.Life == call.Life && slices.Contains(call.Slots, h.Labels.Slot)
	})
}

// endsFirst reports whether a container of j has to end before the next attempt starts on its node: that takes over its
// unnamed volumes, or listens on the same ports of the network that both use.
func endsFirst(j api.Job, h *action.Container) bool {
	return len(h.Kept) > 0 || j.NetworkOf() != "" || slices.Contains(j.HostNamespaces, "network")
}

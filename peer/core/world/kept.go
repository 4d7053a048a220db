package world

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A task can have data in volumes without a name, where its image says so. They do not hold the task as named
// volumes do: when its node dies, leaves or drains, the task starts elsewhere without them. But as long as the
// node lives, the next attempt starts there, after the one before it has ended, and finds them.

// PreferredNodes returns the nodes that are to have slot k of j: those with its data, see holders, or else the one with its
// unnamed volumes or those of its guests, or with a copy that runs as j wants it. It returns nil if any node will do.
func (w *World) PreferredNodes(j *record.Job, k record.SlotKey) *holders {
	if h := w.Holders(j, k); h != nil || j == nil {
		return h
	}
	if h := w.preferredFor(j, k); h != nil {
		return h
	}
	for guest, slot := range w.SidecarSlots(j, k) {
		if h := w.preferredFor(guest, slot); h != nil {
			return h
		}
	}
	return nil
}

// preferredFor returns the node that has the unnamed volumes of slot k of j, or a copy that runs as j wants it, unless that is to
// give them up. It returns nil if there is none.
func (w *World) preferredFor(j *record.Job, k record.SlotKey) *holders {
	a := w.Slots(k)
	if a == nil || j.Lifecycle().Batch {
		return nil
	}
	if a.EarlierRuns(j) {
		before := *a
		before.Stamp.Mid = string(a.Earlier.Node)
		if w.mayStay(j, &before) {
			return &holders{Nodes: []api.NodeID{before.Owner()}, Why: reason.New(reason.StillRuns, w.NameOf(before.Owner()))}
		}
	}
	if a.AnonymousVolumes == "" || !w.mayStay(j, a) {
		return nil
	}
	return &holders{Nodes: []api.NodeID{a.Owner()}, Why: reason.New(reason.HasData, w.NameOf(a.Owner()), a.AnonymousVolumes)}
}

// mayStay reports whether the owner of a slot can have its next attempt too.
func (w *World) mayStay(j *record.Job, a *record.Assignment) bool {
	n := w.Node(a.Owner())
	return n.Up() && !n.Moving() && !n.Cordoned() && w.WhyDriverLost(j, a) == nil && w.WhyMisplaced(j, a) == nil
}

// TemplateOf returns the template hash of the task that a container of this node runs. Its labels have an earlier one if it
// was started again for another attempt.
func (w *World) TemplateOf(h *runtime.Container) string {
	if j := w.Index.Jobs[h.Labels.Job]; j != nil && j.Incarnation() == h.Labels.Life {
		if a := w.Index.Slot(j.Slot(h.Labels.Slot)); a != nil && a.Owner() == w.Self && a.ReusedContainer == h.ID {
			return a.Hash
		}
	}
	return h.Labels.TemplateHash
}

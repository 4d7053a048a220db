package action

import (
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// Container is a container of this node, and the driver that has it.
type Container struct {
	Driver string
	runtime.Container
}

// Key returns the slot that the container belongs to.
func (h Container) Key() record.SlotKey {
	return record.SlotKey{Job: h.Labels.Job, Incarnation: h.Labels.Life, Slot: h.Labels.Slot}
}

// BySlot groups containers by their slots. The lists must not be changed: most are parts of all.
func BySlot(all []Container) map[record.SlotKey][]Container {
	out := make(map[record.SlotKey][]Container, len(all))
	for i := range all {
		if k := all[i].Key(); out[k] == nil {
			out[k] = all[i : i+1 : i+1]
		} else {
			out[k] = append(out[k], all[i])
		}
	}
	return out
}

// ContainerOf returns the container that the record is about: that of its epoch or, if the node
// already ran an up-to-date copy when it was awarded the slot, that copy. The attempt then ends as
// the copy ends.
func ContainerOf(a *record.Assignment, held []Container) *Container {
	var kept *Container
	for i := range held {
		h := &held[i]
		if h.Labels.Epoch == a.Ran() || h.ID == a.ReusedContainer {
			return h
		}
		if a.StopFirst || h.Labels.Epoch > a.Epoch() || h.Labels.TemplateHash != a.Hash {
			continue
		}
		if h.ID == a.ContainerID || h.State == runtime.Running && (kept == nil || kept.ID != a.ContainerID) {
			kept = h
		}
	}
	return kept
}

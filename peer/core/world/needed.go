package world

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A node is empty when no job needs data on it, whether that job runs or not.

// Needed is what jobs need of the data on one node.
type Needed struct {
	Volumes []*record.Volume // primaries, sorted by name
	Pinned  []record.SlotKey // the slots that have directories there
}

// IsEmpty reports whether nothing is needed.
func (n Needed) IsEmpty() bool { return len(n.Volumes)+len(n.Pinned) == 0 }

// NeededOn returns the data that jobs would lack without the node id. Volumes do not count if another node on the same
// engine takes their tasks.
func (w *World) NeededOn(id api.NodeID) (out Needed) {
	if w.Index == nil {
		return out
	}
	engine := w.Node(id).Engine()
	counts := func(k record.SlotKey) bool { return !w.Bug.ForgetsIdleVolumes() || w.IsActiveOn(k, engine) }
	for name := range w.Index.Volumes {
		v := w.PrimaryOf(name)
		if v == nil || v.Key.Engine != engine || w.LacksPrimary(name) {
			continue
		}
		if slices.Contains(w.EligibleHolders(&Holders{Nodes: w.NodesWith(v)}), id) && slices.ContainsFunc(w.SlotsNeeding(v), counts) {
			out.Volumes = append(out.Volumes, v)
		}
	}
	for at, pin := range w.Index.Pins {
		j := w.Index.Jobs[at.Job]
		if pin.Node != id || pin.Unused || j == nil || j.Removed {
			continue
		}
		if k := j.Slot(at.Slot); at.Slot < max(1, j.Spec.Replicas) && w.Pin(j, k) != nil {
			out.Pinned = append(out.Pinned, k)
		}
	}
	slices.SortFunc(out.Volumes, func(a, b *record.Volume) int { return cmp.Compare(a.Key.Name, b.Key.Name) })
	slices.SortFunc(out.Pinned, record.SlotKey.Compare)
	return out
}

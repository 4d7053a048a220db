package world

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A node is empty when no job needs a volume on it, whether that job runs or not.

// NeededOn returns the primaries that jobs would lack without the node id, sorted by name. They do not count if
// another node on the same engine takes their tasks.
func (w *World) NeededOn(id api.NodeID) (out []*record.Volume) {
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
			out = append(out, v)
		}
	}
	slices.SortFunc(out, func(a, b *record.Volume) int { return cmp.Compare(a.Key.Name, b.Key.Name) })
	return out
}

package plan

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Some tasks have data on their node: in directories, see [record.Pin], or in named volumes, see
// [record.Volume]. Only a node that has all data of a slot may run it. A task of a global job is bound to
// its node in the same way, with or without data.

// maxHeld is how many slots that are bound to nodes go into one auction, since each excludes the nodes
// of all others.
const maxHeld = 64

// auctionedTogether picks the slots that go into one auction. Slots with data come first and alone,
// since only the nodes with the data are asked, and not too many at once. Slots with volumes that
// nobody has recorded yet go one at a time: they may share a volume, which only one node should make,
// or an engine may have it. If a node is about to make it, they wait.
func auctionedTogether(w *world.World, j *record.Job, slots []int) []int {
	if len(slots) > 0 && len(j.Spec.BindingVolumes(slots[0])) > 0 {
		soon := volumesSoon(w, j)
		slots = slices.DeleteFunc(slices.Clone(slots), func(i int) bool {
			return slices.ContainsFunc(j.Spec.BindingVolumes(i), func(name string) bool { return soon[name] })
		})
	}
	held := slices.DeleteFunc(slices.Clone(slots), func(i int) bool { return w.PreferredNodes(j, j.Slot(i)) == nil })
	switch {
	case len(held) > 0 && len(j.Spec.BindingVolumes(held[0])) > 0 && w.Bound(j, j.Slot(held[0])) == nil: // guests
		return held[:1]
	case len(held) > 0:
		return held[:min(len(held), maxHeld)]
	case len(slots) > 0 && len(j.Spec.BindingVolumes(slots[0])) > 0:
		return slots[:1]
	}
	return slots
}

// volumesSoon returns the volumes that no task has used yet, and that nodes are about to use for tasks of j. If
// such a task cannot start, its node gives the volume up.
func volumesSoon(w *world.World, j *record.Job) map[string]bool {
	out := map[string]bool{}
	for i := range w.Wanted(j) {
		a := w.Slots(j.Slot(i))
		if a == nil || a.State == api.Running || a.Hash != j.Hash || w.Condition(j, a.Key) != world.Served {
			continue
		}
		for _, name := range j.Spec.BindingVolumes(i) {
			if w.Volumes == nil {
				continue
			}
			if copies := w.Volumes(name); len(copies) == 0 || copies[0].Unused {
				out[name] = true
			}
		}
	}
	return out
}

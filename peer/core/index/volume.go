package index

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// NextIncarnation returns the life of a new copy.
func (x *Index) NextIncarnation(k record.VolumeKey, now time.Time) int64 {
	life := now.UnixMilli()
	if old := x.Volume(k); old != nil {
		life = max(life, int64(old.Stamp.Major)+1)
	}
	return life
}

// OthersMount reports whether a node on the engine of a volume has another slot than k that mounts it.
func (x *Index) OthersMount(k record.SlotKey, v record.VolumeKey) bool {
	for _, j := range x.Jobs {
		for i, a := range x.Slots[j.Spec.Name] {
			owner := x.Members[a.Owner()]
			if i != k && slices.Contains(j.SpecFor(a).BindingVolumes(i.Slot), v.Name) && owner != nil && owner.Engine == v.Engine && !a.State.Final() {
				return true
			}
		}
	}
	return false
}

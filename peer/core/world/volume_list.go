package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// ReplicationError says what is wrong with the copies of a volume, as the records of the tasks that use it on its home have it, or returns "".
func (w *World) ReplicationError(name string) string {
	x, used := w.Index, w.PrimaryOf(name)
	for _, job := range x.JobsMounting(name) {
		if x.Jobs[job].Spec.Copies == 0 {
			continue
		}
		for k, a := range x.Slots[job] {
			if a.ReplicationError != "" && used != nil && slices.Contains(w.NodesWith(used), a.Owner()) && slices.Contains(x.Jobs[job].Spec.BindingVolumes(k.Slot), name) {
				return a.ReplicationError
			}
		}
	}
	return ""
}

func VolumeNotFound(name string) error {
	return api.Errorf(api.VolumeNotFound, "no volume is named %.80q", name).WithHint(reason.TryVolumes)
}

package index

import (
	"slices"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// MissedBy returns a job that mounts a removed volume, and that the node which removed it did not know. It
// returns nil if there is none.
func (x *Index) MissedBy(v *record.Volume) *record.Job {
	if !v.Removed || v.Incarnation == 0 || v.Unused || v.Replica {
		return nil
	}
	var first *record.Job
	for _, j := range x.Jobs {
		if !j.Removed && (first == nil || j.Spec.Name < first.Spec.Name) && j.Spec.Mounts(v.Key.Name) && !slices.Contains(j.RemovedVolumes, v.Incarnation) {
			first = j
		}
	}
	return first
}

package alerts

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Docker lets users delete a volume that no container uses, which would go unnoticed until a task next starts. Nodes therefore check their
// idle volumes and report a [LostVolume] for each one that is missing.

// IdleVolumes returns the sorted names of the volumes that a job needs but no running task uses. It considers only volumes whose primary is
// on this node's engine and holds data.
func IdleVolumes(w *world.World) []string {
	idle := map[string]bool{}
	for _, j := range w.Index.Jobs {
		if j.Removed || len(j.Spec.Volumes) == 0 {
			continue
		}
		for i := range j.Spec.Replicas {
			a := w.Slots(j.Slot(i))
			for _, name := range j.Spec.BindingVolumes(i) {
				if v := w.PrimaryOf(name); v != nil && v.Key.Engine == w.Engine && !v.Unused && !v.MayBeEmpty {
					// A volume is idle only if none of the slots that mount it is running.
					idleSoFar, seen := idle[name]
					idle[name] = (idleSoFar || !seen) && (a == nil || a.State != api.Running)
				}
			}
		}
	}

	maps.DeleteFunc(idle, func(_ string, isIdle bool) bool { return !isIdle })
	return slices.Sorted(maps.Keys(idle))
}

// isLost reports whether the primary volume is missing from its engine, according to either its record or its node's report.
func isLost(in Input, primary *record.Volume) bool {
	_, _, gone := reported[LostVolume](in, primary)
	return gone || primary.Lost
}

// lostVolumeAlert builds the alert for a primary volume that is missing from its engine. The message states whether a copy exists.
func lostVolumeAlert(w *world.World, primary *record.Volume) api.Alert {
	name := primary.Key.Name
	node := w.NameOf(w.NodeOfVolume(primary))
	message := reason.New(reason.VolumeMissingNoCopies, name, node)
	if slices.ContainsFunc(w.Volumes(name), func(v *record.Volume) bool { return v.Replica }) {
		message = reason.New(reason.VolumeMissingHasCopies, name, node)
	}

	// Attribute the alert to the first job, by name, that mounts the volume.
	var d demand
	for _, j := range w.Index.Jobs {
		mounts := !j.Removed && len(j.Spec.Volumes) > 0 && j.Spec.Mounts(name)
		if mounts && (d.job == nil || j.Spec.Name < d.job.Spec.Name) {
			d.job = j
		}
	}

	a := newVolumeAlert(api.AlertCopyMissing, name, d, time.Time{}, message)
	a.Node = node
	if d.job == nil {
		a.Command = fmt.Sprintf(reason.RunVolumesOnNode, node)
	}
	return a
}

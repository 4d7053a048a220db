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

// An engine lets users delete a volume that no container has, and nothing would show that before the next start of a task. So nodes
// look for such volumes, and report a [LostVolume] for each that is gone.

// IdleVolumes lists the volumes whose primaries have data on this node's engine, that a job needs, and with which no task runs, sorted.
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
					was, seen := idle[name]
					idle[name] = (was || !seen) && (a == nil || a.State != api.Running)
				}
			}
		}
	}

	maps.DeleteFunc(idle, func(_ string, is bool) bool { return !is })
	return slices.Sorted(maps.Keys(idle))
}

// isLost reports whether the engine of a primary does not have it any more, by its record or by the report of its node.
func isLost(in Input, primary *record.Volume) bool {
	_, _, gone := reported[LostVolume](in, primary)
	return gone || primary.Lost
}

// ofLost returns the alert that a primary is lost.
func ofLost(w *world.World, primary *record.Volume) api.Alert {
	name := primary.Key.Name
	node := w.NameOf(w.NodeOfVolume(primary))
	message := reason.New(reason.GoneForGood, name, node)
	if slices.ContainsFunc(w.Volumes(name), func(v *record.Volume) bool { return v.Replica }) {
		message = reason.New(reason.GoneButCopied, name, node)
	}

	var d demand
	for _, j := range w.Index.Jobs {
		mounts := !j.Removed && len(j.Spec.Volumes) > 0 && j.Spec.Mounts(name)
		if mounts && (d.job == nil || j.Spec.Name < d.job.Spec.Name) {
			d.job = j
		}
	}

	a := ofVolume(api.AlertCopyMissing, name, d, time.Time{}, message)
	a.Node = node
	if d.job == nil {
		a.Command = fmt.Sprintf(reason.RunOnNode, node)
	}
	return a
}

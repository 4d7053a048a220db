package status

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// faultOf returns what the node of a volume keeps failing to do with it, as long as it tries, or "".
func faultOf(w *world.World, v *record.Volume) string {
	if v.Fault == "" || !w.Node(w.NodeOfVolume(v)).Up() || !v.AwaitsDemotion && v != w.PrimaryOf(v.Key.Name) {
		return ""
	}
	if !slices.ContainsFunc(w.Index.JobsMounting(v.Key.Name), func(job string) bool { return w.Index.Jobs[job].Spec.Copies > 0 }) {
		return ""
	}
	return v.Fault
}

// whyFaulty returns the first fault that a node has with a volume of slot k of j, or nil.
func whyFaulty(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		for _, v := range w.Index.Volumes[name] {
			if fault := faultOf(w, v); fault != "" {
				return reason.New(reason.VolumeFault, name, cmp.Or(v.NodeName, v.Node.Short()), fault)
			}
		}
	}
	return nil
}

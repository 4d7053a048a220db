package reconcile

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// keep records that this node has the data of a task that runs here, if no record says so.
func (l *State) keep(k record.SlotKey, a *record.Assignment) []action.Action {
	if l.Pins == nil || l.Volumes == nil {
		return nil
	}
	paths, err := PathsToPin(l.Jobs[k.Job], a, l.Pins(k.Pin()), l.Self)
	spec := l.Jobs[k.Job].SpecFor(a)
	unrecorded := slices.ContainsFunc(spec.BindingVolumes(k.Slot), func(name string) bool { return len(l.Volumes(name)) == 0 }) ||
		slices.ContainsFunc(spec.NamedVolumes(k.Slot), func(v api.Volume) bool { return slices.ContainsFunc(l.Volumes(v.Source), l.lacksDriver) })
	if err != nil || len(paths) == 0 && !unrecorded && (l.NewDisks == nil || !l.NewDisks(k)) {
		return nil // if another node has the data, the coordinator moves the task
	}
	return []action.Action{action.RecordData{Key: k, Epoch: a.Epoch()}}
}

// lacksDriver reports whether this node wrote the record of a volume when it ran an earlier release, which did not
// say how the volume was made.
func (l *State) lacksDriver(v *record.Volume) bool {
	return v.Node == l.Self && v.Driver == "" && !v.MayBeEmpty && v.Priority != record.GivenUp
}

// dataInUse reports whether a task of an earlier job of that name, which is being stopped, still
// writes to the data of slot k.
func (l *State) dataInUse(k record.SlotKey) bool {
	return l.Jobs[k.Job].Spec.Writes() && slices.ContainsFunc(l.Containers, func(h action.Container) bool {
		return h.Key().Pin() == k.Pin() && h.Labels.Life != k.Incarnation && h.State != runtime.Exited
	})
}

// PathsToPin lists the paths that an attempt of this node writes to, and the volumes that no other copy may write to,
// unless h, the record of the home, has them all. It fails if another node has the data.
func PathsToPin(j *record.Job, a *record.Assignment, h *record.Pin, self api.NodeID) ([]string, error) {
	spec := j.SpecFor(a)
	paths := slices.Concat(spec.Data(), record.FencedVolumes(spec, a.Key.Slot), h.MovedAway(spec, a.Key.Slot, self))
	switch {
	case len(paths) == 0 || j.Lifecycle().Global:
		return nil, nil
	case h == nil || h.Node == "":
		return paths, nil
	case h.Node != self && len(h.Holds(spec)) > 0:
		return nil, action.ElsewhereError{Why: h.Describe(spec)}
	case h.Node != self || len(paths) > len(spec.Data()) && !h.OfIncarnation(a.Key) || slices.ContainsFunc(paths, func(path string) bool { return !slices.Contains(h.Sources, path) && !slices.Contains(h.Shared, path) }):
		return paths, nil
	}
	return nil, nil
}

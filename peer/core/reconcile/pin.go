package reconcile

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A node normally records the location of a task's data before starting the task. This file also fills in missing records for running
// tasks, for example after an upgrade from a release that recorded less.

// recordData returns an action that records the location of a running task's data, or nil if it is fully recorded. Three things can be
// missing: the pin that ties the slot to this node, a volume's record, or the mount points of the data.
func (s *State) recordData(k record.SlotKey, a *record.Assignment) []action.Action {
	if s.Pins == nil || s.Volumes == nil {
		return nil
	}
	paths, err := PathsToPin(s.Jobs[k.Job], a, s.Pins(k.Pin()), s.Self)
	if err != nil {
		return nil // if another node has the data, the coordinator moves the task
	}

	spec := s.Jobs[k.Job].SpecFor(a)
	hasNoRecord := func(name string) bool { return len(s.Volumes(name)) == 0 }
	hasOldRecord := func(v api.Volume) bool { return slices.ContainsFunc(s.Volumes(v.Source), s.lacksDriver) }
	unrecorded := slices.ContainsFunc(spec.BindingVolumes(k.Slot), hasNoRecord) ||
		slices.ContainsFunc(spec.NamedVolumes(k.Slot), hasOldRecord)
	if len(paths) == 0 && !unrecorded && (s.DisksUnrecorded == nil || !s.DisksUnrecorded(k)) {
		return nil
	}
	return []action.Action{action.RecordPin{Key: k, Epoch: a.Epoch()}}
}

// lacksDriver reports whether this node wrote the volume record under an older release, which did not record the volume driver.
func (s *State) lacksDriver(v *record.Volume) bool {
	return v.Node == s.Self && v.Driver == "" && v.IsSettled()
}

// PathsToPin returns the paths that must be listed in the slot's pin, the record that ties the slot to the node with its data. These
// are the host directories that the task writes to, and the volumes that allow only one writer. The current pin may be nil. The result
// is nil if the pin needs no update. If another node has the data, the error is an [action.ElsewhereError].
func PathsToPin(j *record.Job, a *record.Assignment, pin *record.Pin, self api.NodeID) ([]string, error) {
	spec := j.SpecFor(a)
	paths := slices.Concat(spec.Data(), record.FencedVolumes(spec, a.Key.Slot), pin.MovedAway(spec, a.Key.Slot, self))
	switch {
	case len(paths) == 0 || j.Lifecycle().Global:
		return nil, nil
	case pin == nil || pin.Node == "":
		return paths, nil
	case pin.Node != self && len(pin.PinnedPaths(spec)) > 0:
		// Taking over the pin would start the task without its data.
		return nil, action.ElsewhereError{Why: pin.Describe(spec)}
	case pin.Node != self:
		// The other node has no data that this task uses, so the pin can be taken over.
		return paths, nil
	}

	// The slot is already pinned here. Rewrite the pin if it lacks a path, or guards volumes for another incarnation of the job.
	fencedByOtherIncarnation := len(paths) > len(spec.Data()) && !pin.OfIncarnation(a.Key)
	isUnlisted := func(path string) bool {
		return !slices.Contains(pin.Sources, path) && !slices.Contains(pin.Shared, path)
	}
	if fencedByOtherIncarnation || slices.ContainsFunc(paths, isUnlisted) {
		return paths, nil
	}
	return nil, nil
}

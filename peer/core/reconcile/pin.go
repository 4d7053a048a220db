package reconcile

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A node records where a task's data is before it starts the task. The code here also catches up on that for a task that
// runs already, as after all nodes were upgraded from a release that recorded less.

// recordData returns the action which records that this node has the data of the running attempt a, if the table lacks
// something of that: the pin, the record of a volume, or the file systems that the data is on.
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

// lacksDriver reports whether this node wrote the volume record v under an earlier release, which did not record the
// volume's driver.
func (s *State) lacksDriver(v *record.Volume) bool {
	return v.Node == s.Self && v.Driver == "" && v.IsSettled()
}

// PathsToPin returns what the pin of a slot has to list for a, an attempt of the node self: the directories that the task
// writes to, and the volumes that no second instance may write to. It returns nil if pin, the present record or nil, lists
// them all, and an [action.ElsewhereError] if another node has the data.
func PathsToPin(j *record.Job, a *record.Assignment, pin *record.Pin, self api.NodeID) ([]string, error) {
	spec := j.SpecFor(a)
	paths := slices.Concat(spec.Data(), record.FencedVolumes(spec, a.Key.Slot), pin.MovedAway(spec, a.Key.Slot, self))
	switch {
	case len(paths) == 0 || j.Lifecycle().Global:
		return nil, nil
	case pin == nil || pin.Node == "":
		return paths, nil
	case pin.Node != self && len(pin.Holds(spec)) > 0:
		// Taking over the pin would start the task without its data.
		return nil, action.ElsewhereError{Why: pin.Describe(spec)}
	case pin.Node != self:
		return paths, nil
	}

	fencedByOtherIncarnation := len(paths) > len(spec.Data()) && !pin.OfIncarnation(a.Key)
	isUnlisted := func(path string) bool {
		return !slices.Contains(pin.Sources, path) && !slices.Contains(pin.Shared, path)
	}
	if fencedByOtherIncarnation || slices.ContainsFunc(paths, isUnlisted) {
		return paths, nil
	}
	return nil, nil
}

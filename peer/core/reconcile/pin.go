package reconcile

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A node normally records the location of a task's data before starting the task. This file also fills in missing
// records for running tasks, for example after an upgrade from a release that recorded less.

// recordDataLocation makes sure that the cluster knows where a running task keeps its host directories and volumes, and
// on which disks. It returns an action that records what is missing, or nil.
func (s *State) recordDataLocation(key record.SlotKey, attempt *record.Assignment) []action.Action {
	if s.Pins == nil || s.Volumes == nil {
		return nil
	}

	job := s.Jobs.Get(key.Job)
	pin := s.Pins(key.PinKey())
	pathsToPin, err := PathsToPin(job, attempt, pin, s.Volumes, s.Self)
	if err != nil {
		return nil // if another node has the data, the coordinator moves the task
	}

	spec := job.SpecOfTask(attempt)
	if len(pathsToPin) > 0 || s.hasUnrecordedVolumes(spec, key.Slot) || s.hasUnrecordedDisks(key) {
		return []action.Action{action.RecordPin{Key: key, Epoch: attempt.Epoch()}}
	}
	return nil
}

// hasUnrecordedVolumes reports whether the record of one of the slot's volumes is missing or incomplete.
func (s *State) hasUnrecordedVolumes(spec *api.Job, slot int) bool {
	for _, name := range spec.BindingVolumes(slot) {
		if len(s.Volumes(name)) == 0 {
			return true
		}
	}
	for _, mount := range spec.NamedVolumes(slot) {
		if slices.ContainsFunc(s.Volumes(mount.Source), s.lacksDriver) {
			return true
		}
	}
	return false
}

// hasUnrecordedDisks reports whether the mount points of the slot's data have yet to be recorded.
func (s *State) hasUnrecordedDisks(key record.SlotKey) bool {
	return s.DisksUnrecorded != nil && s.DisksUnrecorded(key)
}

// lacksDriver reports whether this node wrote the volume record under an older release, which did not record the volume
// driver.
func (s *State) lacksDriver(volume *record.Volume) bool {
	return volume.Node == s.Self && volume.Driver == "" && volume.IsDataRequired()
}

// PathsToPin returns the directories and volumes to list in a task's pin. The pin is the record that keeps the task on
// the node with its data, and may be nil.
//
// The result is nil if the pin is up to date. The error is an [action.ElsewhereError] if another node has the data.
func PathsToPin(
	job *record.Job, attempt *record.Assignment, pin *record.Pin, volumes record.VolumeLookup, self api.NodeID,
) ([]string, error) {
	// A pin lists the host directories that the task writes to, and the volumes that allow only one writer.
	spec := job.SpecOfTask(attempt)
	slot := attempt.Key.Slot
	directories := spec.Data()
	paths := slices.Concat(directories, record.FencedVolumes(spec, slot, volumes), pin.MigratedDirs(spec, slot, self))
	if len(paths) == 0 || job.Lifecycle().Global {
		return nil, nil
	}

	// The slot is not pinned yet.
	if pin == nil || pin.Node == "" {
		return paths, nil
	}

	// Another node's pin can be taken over, unless the task would then start without its data.
	if pin.Node != self {
		if len(pin.PinnedPaths(spec)) > 0 {
			return nil, action.ElsewhereError{Why: pin.Describe(spec)}
		}
		return paths, nil
	}

	// The pin already names this node. Rewrite it if a job with such volumes was recreated, or if a path is missing.
	hasVolumes := len(paths) > len(directories)
	if hasVolumes && !pin.IsCurrentFor(attempt.Key) {
		return paths, nil
	}
	if !listsAllPaths(pin, paths) {
		return paths, nil
	}
	return nil, nil
}

func listsAllPaths(pin *record.Pin, paths []string) bool {
	for _, path := range paths {
		listed := slices.Contains(pin.Sources, path) || slices.Contains(pin.SharedPaths, path)
		if !listed {
			return false
		}
	}
	return true
}

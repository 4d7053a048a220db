package change

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// checkVolumeOptions returns an error if the spec changes the driver or options of an existing volume. Engines cannot
// change either, so tasks would silently keep the old settings. The old spec is nil for a new job.
func (e *Editor) checkVolumeOptions(spec, old *api.Job) error {
	for _, mount := range spec.Volumes {
		if !mount.Named() {
			continue
		}
		oldMount := volumeIn(old, mount)
		if !requestsNewSettings(mount, oldMount) {
			continue
		}
		if err := e.checkExistingVolumes(mount, oldMount); err != nil {
			return err
		}
	}
	return nil
}

// requestsNewSettings reports whether a mount asks for a driver or options that the job did not ask for before. The old
// mount is nil if the mount is new.
func requestsNewSettings(mount api.Volume, oldMount *api.Volume) bool {
	// As with docker run -v, a new or external mount without settings accepts the volume as it is.
	hasSettings := mount.Driver != "" || len(mount.Options) > 0
	if oldMount == nil {
		return hasSettings
	}
	if mount.External && !hasSettings {
		return false
	}

	difference := mount.Unlike(*oldMount)
	return difference != ""
}

// checkExistingVolumes returns an error if the mount's settings differ from those of a volume that it refers to.
func (e *Editor) checkExistingVolumes(mount api.Volume, oldMount *api.Volume) error {
	// A per-task mount can refer to several volumes, so the names are matched by a spec with only this mount.
	spec := api.Job{Volumes: []api.Volume{mount}}
	for _, name := range slices.Sorted(maps.Keys(e.Index.Volumes)) {
		if !spec.Mounts(name) {
			continue
		}
		if mismatch := e.volumeMismatch(mount, oldMount, name); mismatch != "" {
			return api.Errorf(api.VolumeDiffers, "volume %s already exists and cannot be changed: %s", name, mismatch).
				WithHint(reason.TryNewVolume, name)
		}
	}
	return nil
}

// volumeIn returns the job's named-volume mount that has the same source as the given mount, or nil. The job may be nil.
func volumeIn(job *api.Job, mount api.Volume) *api.Volume {
	if job == nil {
		return nil
	}
	for i, other := range job.Volumes {
		if other.Named() && other.Source == mount.Source {
			return &job.Volumes[i]
		}
	}
	return nil
}

// volumeMismatch describes how a mount's driver or options differ from those of the existing volumes with the given
// name. It returns "" if they match.
func (e *Editor) volumeMismatch(mount api.Volume, oldMount *api.Volume, name string) string {
	for _, existing := range e.Index.Volumes[name] {
		if !existing.IsDataRequired() {
			continue
		}
		actual, known := volumeSettings(existing, oldMount)
		if !known {
			continue
		}
		if mismatch := mount.Unlike(actual); mismatch != "" {
			return mismatch
		}
	}
	return ""
}

// volumeSettings returns the driver and options of an existing volume, if they are known. Records that earlier releases have stored lack
// them, so the job's old mount, which may be nil, is used instead.
func volumeSettings(volume *record.Volume, oldMount *api.Volume) (settings api.Volume, known bool) {
	if volume.Driver != "" {
		return api.Volume{Driver: volume.Driver, Options: volume.Options}, true
	}
	if oldMount != nil {
		return *oldMount, true
	}
	return api.Volume{}, false
}

// removedVolumesToAvoid lists removed volumes whose names the job mounts, so that its tasks do not start on their leftover
// data. Each is identified by its incarnation, a number that differs each time a volume is created.
func (e *Editor) removedVolumesToAvoid(old, next *record.Job) []int64 {
	hasNamedVolumes := slices.ContainsFunc(next.Spec.Volumes, api.Volume.Named)
	if next.Removed || !hasNamedVolumes {
		return nil
	}

	var incarnations []int64
	for key, volume := range e.Index.VolumeRecords {
		hasLeftoverData := volume.Removed && volume.Incarnation != 0 && !volume.Unused
		if !hasLeftoverData || !next.Spec.Mounts(key.Name) {
			continue
		}
		if usesVolumeData(old, key.Name, volume.Incarnation) {
			continue // a job keeps the data that it has mounted all along
		}
		incarnations = append(incarnations, volume.Incarnation)
	}

	slices.Sort(incarnations)
	return incarnations
}

// usesVolumeData reports whether the job mounts the named volume and may use the data of the given incarnation.
func usesVolumeData(job *record.Job, name string, incarnation int64) bool {
	return jobExists(job) && job.Spec.Mounts(name) && !slices.Contains(job.RemovedVolumes, incarnation)
}

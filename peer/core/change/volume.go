package change

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// checkVolumeOptions returns an error if the spec changes the driver or options of an existing volume. Engines cannot change either, so
// tasks would silently keep the old settings. Settings that the old spec already has are accepted. The old spec is nil for a new job.
func (e *Editor) checkVolumeOptions(spec, old *api.Job) error {
	for _, v := range spec.Volumes {
		oldMount := volumeIn(old, v)

		// As with docker run -v, a new or external mount without settings accepts the volume as it is.
		plain := v.Driver == "" && len(v.Options) == 0
		acceptsAny := plain && (oldMount == nil || v.External) // whatever its driver and options
		unchanged := oldMount != nil && v.Unlike(*oldMount) == ""
		if !v.Named() || unchanged || acceptsAny {
			continue
		}

		// A per-task mount can match several volumes.
		mountOnly := api.Job{Volumes: []api.Volume{v}}
		for _, name := range slices.Sorted(maps.Keys(e.Index.Volumes)) {
			if !mountOnly.Mounts(name) {
				continue
			}
			if mismatch := e.volumeMismatch(v, oldMount, name); mismatch != "" {
				return api.Errorf(api.VolumeDiffers, "volume %s already exists and cannot be changed: %s", name, mismatch).
					WithHint(reason.TryNewVolume, name)
			}
		}
	}
	return nil
}

// volumeIn returns the job's named-volume mount that has the same source as the given mount, or nil. The job may be nil.
func volumeIn(j *api.Job, v api.Volume) *api.Volume {
	if j == nil {
		return nil
	}
	if i := slices.IndexFunc(j.Volumes, func(o api.Volume) bool { return o.Named() && o.Source == v.Source }); i >= 0 {
		return &j.Volumes[i]
	}
	return nil
}

// volumeMismatch describes how a mount's driver or options differ from those of the existing volumes with the given name. It returns ""
// if they match. Records written by older nodes lack these settings, so the job's current mount, if any, is compared instead.
func (e *Editor) volumeMismatch(mount api.Volume, current *api.Volume, name string) string {
	for _, existing := range e.Index.Volumes[name] {
		actual := api.Volume{Driver: existing.Driver, Options: existing.Options}
		if existing.Driver == "" && current != nil {
			actual = *current
		}

		known := existing.Driver != "" || current != nil
		if mismatch := mount.Unlike(actual); mismatch != "" && known && existing.IsSettled() {
			return mismatch
		}
	}
	return ""
}

// removedBefore lists the incarnations of removed volumes whose data the job's next version must not reuse. It omits volumes that the job
// has mounted all along, because the job keeps their data.
func (e *Editor) removedBefore(old, next *record.Job) (incarnations []int64) {
	if next.Removed || !slices.ContainsFunc(next.Spec.Volumes, api.Volume.Named) {
		return nil
	}

	for k, v := range e.Index.VolumeRecords {
		switch {
		case !v.Removed || v.Incarnation == 0 || v.Unused || !next.Spec.Mounts(k.Name):
			// This is not a removed volume with leftover data that the job could find.
		case old == nil || old.Removed || !old.Spec.Mounts(k.Name) || slices.Contains(old.RemovedVolumes, v.Incarnation):
			// The mount is new, or the job already had to avoid this data.
			incarnations = append(incarnations, v.Incarnation)
		}
	}
	slices.Sort(incarnations)
	return incarnations
}

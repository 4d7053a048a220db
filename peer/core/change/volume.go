package change

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// checkVolumeOptions returns an error if spec changes the driver or options of an existing volume. Engines cannot change either, so tasks
// would silently keep the old settings. Settings already in old, the job's current specification or nil, are accepted.
func (e *Editor) checkVolumeOptions(spec, old *api.Job) error {
	for _, v := range spec.Volumes {
		was := volumeIn(old, v)
		plain := v.Driver == "" && len(v.Options) == 0
		takesAny := plain && (was == nil || v.External) // as with docker run -v
		unchanged := was != nil && v.Unlike(*was) == ""
		if !v.Named() || unchanged || takesAny {
			continue
		}

		only := api.Job{Volumes: []api.Volume{v}}
		for _, name := range slices.Sorted(maps.Keys(e.Index.Volumes)) {
			if !only.Mounts(name) {
				continue
			}
			if unlike := e.volumeMismatch(v, was, name); unlike != "" {
				return api.Errorf(api.VolumeDiffers, "volume %s already exists and cannot be changed: %s", name, unlike).
					WithHint(reason.TryNewVolume, name)
			}
		}
	}
	return nil
}

// volumeIn returns the named volume of j that has the name of v, or nil.
func volumeIn(j *api.Job, v api.Volume) *api.Volume {
	if j == nil {
		return nil
	}
	if i := slices.IndexFunc(j.Volumes, func(o api.Volume) bool { return o.Named() && o.Source == v.Source }); i >= 0 {
		return &j.Volumes[i]
	}
	return nil
}

// volumeMismatch describes how the existing volumes of that name differ from v in driver or options, or returns "". Records of older
// releases have neither, so the job's current mount is compared instead, unless it is nil.
func (e *Editor) volumeMismatch(v api.Volume, current *api.Volume, name string) string {
	for _, existing := range e.Index.Volumes[name] {
		actual := api.Volume{Driver: existing.Driver, Options: existing.Options}
		if existing.Driver == "" && current != nil {
			actual = *current
		}

		known := existing.Driver != "" || current != nil
		if unlike := v.Unlike(actual); unlike != "" && known && existing.IsSettled() {
			return unlike
		}
	}
	return ""
}

// removedBefore lists the incarnations of removed volumes whose data the tasks of next must not reuse. It omits volumes that the job
// has mounted all along, since the job keeps their data.
func (e *Editor) removedBefore(old, next *record.Job) (incarnations []int64) {
	if next.Removed || !slices.ContainsFunc(next.Spec.Volumes, api.Volume.Named) {
		return nil
	}

	for k, v := range e.Index.VolumeRecords {
		switch {
		case !v.Removed || v.Incarnation == 0 || v.Unused || !next.Spec.Mounts(k.Name):
		case old == nil || old.Removed || !old.Spec.Mounts(k.Name) || slices.Contains(old.RemovedVolumes, v.Incarnation):
			incarnations = append(incarnations, v.Incarnation)
		}
	}
	slices.Sort(incarnations)
	return incarnations
}

package change

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// changesVolume returns an error if spec asks for a volume that exists, but with another driver or other options. No engine
// changes those, so the tasks would go on with the old ones. Old is the current specification of the job, or nil; what that asks
// for already is not refused.
func (e *Editor) changesVolume(spec, old *api.Job) error {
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

// volumeMismatch says how the existing volumes of that name differ from v in driver or options, or returns "". A record of an
// earlier release has neither, and is taken to be as was, the volume in the job's current specification, if that is not nil.
func (e *Editor) volumeMismatch(v api.Volume, was *api.Volume, name string) string {
	for _, has := range e.Index.Volumes[name] {
		made := api.Volume{Driver: has.Driver, Options: has.Options}
		if has.Driver == "" && was != nil {
			made = *was
		}
		known := has.Driver != "" || was != nil
		if unlike := v.Unlike(made); unlike != "" && known && has.IsSettled() {
			return unlike
		}
	}
	return ""
}

// removedBefore lists the incarnations of the removed volumes that this node knows, and whose data the tasks of next, a job's
// version after old, must not find again. A volume that the job has mounted all along is not listed: the job goes on with its
// data.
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

package change

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// changesVolume fails if spec asks for a volume that exists, but with another driver or other options. No
// engine changes those, so the tasks would go on with the old ones. Old is the present specification of
// the job, or nil. What it asks for already is not refused.
func (e *Editor) changesVolume(spec, old *api.Job) error {
	for _, v := range spec.Volumes {
		was := volumeIn(old, v)
		plain := v.Driver == "" && len(v.Options) == 0 // whatever there is will do, as with docker run -v
		if !v.Named() || was != nil && v.Unlike(*was) == "" || plain && (was == nil || v.External) {
			continue
		}
		only := api.Job{Volumes: []api.Volume{v}}
		for _, name := range slices.Sorted(maps.Keys(e.Index.Volumes)) {
			if !only.Mounts(name) {
				continue
			}
			if unlike := e.unlikeCopies(v, was, name); unlike != "" {
				return api.Errorf(api.VolumeDiffers, "volume %s exists, and cannot be changed: %s", name, unlike).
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

// unlikeCopies says how the copies of a volume differ from v, or "". What a record of an earlier release does not
// say is as in was, if that is not nil.
func (e *Editor) unlikeCopies(v api.Volume, was *api.Volume, name string) string {
	for _, has := range e.Index.Volumes[name] {
		made := api.Volume{Driver: has.Driver, Options: has.Options}
		if has.Driver == "" && was != nil {
			made = *was
		}
		if unlike := v.Unlike(made); unlike != "" && !has.MayBeEmpty && has.Priority != record.GivenUp && (has.Driver != "" || was != nil) {
			return unlike
		}
	}
	return ""
}

// removedBefore lists the removed volumes that this node knows and that the tasks of next, which follows old, must not
// find again, by Volume.Made. A job that has mounted a volume all along goes on with its data.
func (e *Editor) removedBefore(old, next *record.Job) (made []int64) {
	if next.Removed || !slices.ContainsFunc(next.Spec.Volumes, api.Volume.Named) {
		return nil
	}
	for k, v := range e.Index.Records {
		switch {
		case !v.Removed || v.Incarnation == 0 || v.Unused || !next.Spec.Mounts(k.Name):
		case old == nil || old.Removed || !old.Spec.Mounts(k.Name) || slices.Contains(old.RemovedVolumes, v.Incarnation):
			made = append(made, v.Incarnation)
		}
	}
	slices.Sort(made)
	return made
}

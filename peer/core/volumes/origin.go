package volumes

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file records for whom a volume was created. Commands that remove jobs with their volumes decide by that record.

// originFor returns the origin to record if the volume is created for the given job: a Compose project, or manual. It returns "" if the
// mount does not show who owns the volume.
func originFor(spec *api.Job, v api.Volume) string {
	switch {
	case !spec.DeclaresVolume(v.Source):
		return ""
	case spec.Project() != "":
		return api.OriginProject
	case v.Directory() != "": // a deploy registers such a volume without naming its project
		return ""
	case !spec.WritesVolume(v.Source): // a reader can start before the project that writes the volume
		return ""
	}
	return api.OriginManual
}

// setOwner fills in the project and origin of a new volume record. Values in the volume's existing records take precedence over the values
// of the job that it was created for.
func (m *Manager) setOwner(v *record.Volume, got CreatedVolume) {
	others := m.index.Volumes[got.Source]
	if len(others) == 0 {
		v.Origin = got.Origin
	}

	v.Inherit(slices.Concat(others, []*record.Volume{v}))
	v.Project = cmp.Or(m.index.ProjectOfVolume(got.Source), got.Project)
}

// claimVolumes fills in the missing origin of volumes whose primary is on this node. Such a volume belongs to the project that used it
// first, once a service of that project declares it.
func (m *Manager) claimVolumes(w *world.World) {
	var names []string
	for k, v := range m.index.VolumeRecords {
		if k.Engine == m.engine && v.IsOriginal() && v.Origin == "" && m.isClaimed(w, v) {
			names = append(names, k.Name)
		}
	}

	slices.Sort(names)
	for _, name := range names {
		m.updatePrimaries(record.VolumeGroup{Volumes: []string{name}}, w.Now, func(v *record.Volume) {
			v.Inherit(m.index.Volumes[name])
			v.Origin = cmp.Or(v.Origin, api.OriginProject)
		})
	}
}

// isClaimed reports whether the volume is a primary that this node manages, and a job in the volume's recorded project declares it. It
// returns false while this node's view is stale.
func (m *Manager) isClaimed(w *world.World, v *record.Volume) bool {
	name := v.Key.Name
	project := m.index.ProjectOfVolume(name)
	if project == "" || v != record.PrimaryOf(m.index.Volumes[name]) {
		return false
	}

	for _, j := range m.index.Jobs {
		if !j.Removed && j.Spec.Project() == project && j.Spec.DeclaresVolume(name) {
			return m.manages(w, v) && w.IsCurrent()
		}
	}
	return false
}

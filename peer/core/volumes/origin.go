package volumes

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file records for whom a volume was created. Commands that remove jobs with their volumes decide by that record.

// originFor decides who owns a volume that is created for a job: the job's Compose project, or the user (manual). It
// returns "" if the owner cannot be determined yet.
func originFor(spec *api.Job, mount api.Volume) string {
	if !spec.DeclaresVolume(mount.Source) {
		return ""
	}
	if spec.Project() != "" {
		return api.OriginProject
	}

	// The job has no project, but the volume may still belong to one.
	if mount.Directory() != "" {
		return "" // a deploy registers directory-backed volumes without naming their project
	}
	if !spec.WritesVolume(mount.Source) {
		return "" // a reader can start before the project that writes the volume
	}
	return api.OriginManual
}

// setOwner fills in the project and origin of a new volume record. Values in the volume's existing records take precedence over the values
// of the job that it was created for.
func (m *Manager) setOwner(volume *record.Volume, created CreatedVolume) {
	others := m.index.Volumes[created.Source]
	if len(others) == 0 {
		volume.Origin = created.Origin
	}

	volume.InheritProjectAndOrigin(slices.Concat(others, []*record.Volume{volume}))
	volume.Project = cmp.Or(m.index.ProjectOfVolume(created.Source), created.Project)
}

// fillInMissingOrigins records the owner of this node's volumes that have none yet. Such a volume belongs to the
// Compose project that used it first, once a service of that project declares it.
func (m *Manager) fillInMissingOrigins(w *world.World) {
	var names []string
	for key, volume := range m.index.VolumeRecords {
		if key.Engine != m.engine || !volume.IsOriginal() {
			continue
		}
		if volume.Origin == "" && m.isDeclaredByProject(w, volume) {
			names = append(names, key.Name)
		}
	}

	slices.Sort(names)
	for _, name := range names {
		group := record.VolumeGroup{Volumes: []string{name}}
		m.updatePrimaries(group, w.Now, func(primary *record.Volume) {
			primary.InheritProjectAndOrigin(m.index.Volumes[name]) // another record of the volume may have the origin
			if primary.Origin == "" {
				primary.Origin = api.OriginProject
			}
		})
	}
}

// recordUses copies into the records of this node's volumes what a deletion or a later deploy has to know about their jobs, which are
// gone by then.
func (m *Manager) recordUses(w *world.World) {
	for _, next := range m.changedUses() {
		mayWrite := next.Quorum == nil || m.holdsLeases(w, []string{next.Key.Name})
		if mayWrite && m.manages(w, next) && w.IsCaughtUp() {
			next.Stamp = m.writer.NextStamp(next.Stamp)
			m.host.Put(next.Record, w.Now)
		}
	}
}

// changedUses returns the records that [Manager.recordUses] has to write, with their old stamps and sorted by name.
func (m *Manager) changedUses() (changed []*record.Volume) {
	for key, volume := range m.index.VolumeRecords {
		if key.Engine != m.engine || !volume.Exists() {
			continue
		}

		isPrimary := volume == m.primaryOf(key.Name)
		scratch, deployedFrom, images := volume.Scratch, volume.DeployedFrom, volume.Images
		if volume.Scratch || isPrimary && volume.Project != "" {
			scratch, deployedFrom = m.currentUse(volume)
		}
		if isPrimary || volume.OnNetworkStorage {
			images = m.currentImages(volume)
		}

		if scratch != volume.Scratch || deployedFrom != volume.DeployedFrom || !slices.Equal(images, volume.Images) {
			next := *volume
			next.Scratch = scratch
			next.DeployedFrom = deployedFrom
			next.Images = images
			changed = append(changed, &next)
		}
	}

	slices.SortFunc(changed, func(a, b *record.Volume) int { return cmp.Compare(a.Key.Name, b.Key.Name) })
	return changed
}

// currentUse returns the values that the jobs of a volume give its fields Scratch and DeployedFrom.
func (m *Manager) currentUse(volume *record.Volume) (scratch bool, deployedFrom string) {
	name := volume.Key.Name
	scratch = volume.Scratch

	var origins []string
	for _, job := range m.index.JobsMounting(name) {
		spec := &m.index.Job(job).Spec
		scratch = scratch && spec.IsScratchVolume(name)
		if origin := spec.Labels[api.LabelOrigin]; origin != "" && spec.WritesVolume(name) && spec.DeclaresVolume(name) {
			origins = append(origins, origin)
		}
	}

	if len(origins) == 0 || slices.Contains(origins, volume.DeployedFrom) {
		return scratch, volume.DeployedFrom
	}
	return scratch, origins[0]
}

// isDeclaredByProject reports whether the volume is a primary that this node manages, and a job in the volume's
// recorded project declares it. It returns false while this node's view is stale.
func (m *Manager) isDeclaredByProject(w *world.World, volume *record.Volume) bool {
	name := volume.Key.Name
	project := m.index.ProjectOfVolume(name)
	if project == "" || volume != m.primaryOf(name) {
		return false
	}
	return m.projectDeclares(project, name) && m.manages(w, volume) && w.IsCaughtUp()
}

// projectDeclares reports whether any job of the project declares the volume.
func (m *Manager) projectDeclares(project, volume string) bool {
	for _, job := range m.index.Find(index.ByProject, project) {
		if job.Spec.DeclaresVolume(volume) {
			return true
		}
	}
	return false
}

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
func (p *Planner) setOwner(volume *record.Volume, created CreatedVolume) {
	others := p.index.Volumes[created.Source]
	if len(others) == 0 {
		volume.Origin = created.Origin
	}

	volume.InheritProjectAndOrigin(slices.Concat(others, []*record.Volume{volume}))
	volume.Project = cmp.Or(p.index.ProjectOfVolume(created.Source), created.Project)
}

// fillInMissingOrigins records the owner of this node's volumes that have none yet. Such a volume belongs to the
// Compose project that used it first, once a service of that project declares it.
func (p *Planner) fillInMissingOrigins(w *world.World) {
	var names []string
	for key, volume := range p.index.VolumeRecords {
		if key.Engine != p.engine || !volume.IsOriginal() {
			continue
		}
		if volume.Origin == "" && p.isDeclaredByProject(w, volume) {
			names = append(names, key.Name)
		}
	}

	slices.Sort(names)
	for _, name := range names {
		group := record.VolumeGroup{Volumes: []string{name}}
		p.updatePrimaries(group, w.Now, func(primary *record.Volume) {
			primary.InheritProjectAndOrigin(p.index.Volumes[name]) // another record of the volume may have the origin
			if primary.Origin == "" {
				primary.Origin = api.OriginProject
			}
		})
	}
}

// recordUses copies into the records of this node's volumes what a deletion or a later deploy has to know about their jobs, which are
// gone by then.
func (p *Planner) recordUses(w *world.World) {
	for _, next := range p.changedUses() {
		mayWrite := next.Quorum == nil || p.holdsLeases(w, []string{next.Key.Name})
		if mayWrite && p.manages(w, next) && w.IsCaughtUp() {
			next.Stamp = p.writer.NextStamp(next.Stamp)
			p.host.Put(next.Record, w.Now)
		}
	}
}

// changedUses returns the records that [Planner.recordUses] has to write, with their old stamps and sorted by name.
func (p *Planner) changedUses() (changed []*record.Volume) {
	for key, volume := range p.index.VolumeRecords {
		if key.Engine != p.engine || !volume.Exists() {
			continue
		}

		isPrimary := volume == p.primaryOf(key.Name)
		scratch, deployedFrom, images := volume.Scratch, volume.DeployedFrom, volume.Images
		if volume.Scratch || isPrimary && volume.Project != "" {
			scratch, deployedFrom = p.currentUse(volume)
		}
		if isPrimary || volume.OnNetworkStorage {
			images = p.currentImages(volume)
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
func (p *Planner) currentUse(volume *record.Volume) (scratch bool, deployedFrom string) {
	name := volume.Key.Name
	scratch = volume.Scratch

	var origins []string
	for _, job := range p.index.JobsMounting(name) {
		spec := &p.index.Job(job).Spec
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
func (p *Planner) isDeclaredByProject(w *world.World, volume *record.Volume) bool {
	name := volume.Key.Name
	project := p.index.ProjectOfVolume(name)
	if project == "" || volume != p.primaryOf(name) {
		return false
	}
	return p.projectDeclares(project, name) && p.manages(w, volume) && w.IsCaughtUp()
}

// projectDeclares reports whether any job of the project declares the volume.
func (p *Planner) projectDeclares(project, volume string) bool {
	for _, job := range p.index.Find(index.ByProject, project) {
		if job.Spec.DeclaresVolume(volume) {
			return true
		}
	}
	return false
}

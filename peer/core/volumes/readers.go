package volumes

import "github.com/exitae337/orchestergo/api"

// VolumesToKeepEmpty lists a task's volumes that Docker must not populate from the image, as it does even for read-only
// mounts. This node keeps a copy of these volumes or may get one, and a copy cannot be stored next to a volume that has
// files.
func (p *Planner) VolumesToKeepEmpty(spec *api.Job, slot int) (names []string) {
	for _, mount := range spec.NamedVolumes(slot) {
		local := p.OwnRecord(mount.Source)
		primary := p.primaryOf(mount.Source)

		primaryInUse := primary != nil && !primary.Unused
		mayGetCopy := local.IsPlaceholder() && primaryInUse
		if local.IsCopy() || mayGetCopy {
			names = append(names, mount.Source)
		}
	}
	return names
}

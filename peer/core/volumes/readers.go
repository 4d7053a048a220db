package volumes

import "github.com/exitae337/orchestergo/api"

// VolumesToKeepEmpty lists the slot's named volumes that must stay empty on this node, because the node keeps a copy of them or may get one. Docker
// populates an empty volume from the image even for a read-only mount, and a copy cannot be stored next to a volume that has files.
func (m *Manager) VolumesToKeepEmpty(spec *api.Job, slot int) (names []string) {
	for _, mount := range spec.NamedVolumes(slot) {
		local := m.OwnRecord(mount.Source)
		primary := m.primaryOf(mount.Source)

		primaryInUse := primary != nil && !primary.Unused
		mayGetReplica := local.IsPlaceholder() && primaryInUse
		if local.IsReplica() || mayGetReplica {
			names = append(names, mount.Source)
		}
	}
	return names
}

package volumes

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// KeptEmpty lists the slot's named volumes that must stay empty on this node, because the node keeps a copy of them or may get one. Docker
// populates an empty volume from the image even for a read-only mount, and a copy cannot be stored next to a volume that has files.
func (m *Manager) KeptEmpty(spec *api.Job, slot int) (names []string) {
	for _, v := range spec.NamedVolumes(slot) {
		own, primary := m.OwnRecord(v.Source), record.PrimaryOf(m.index.Volumes[v.Source])
		usedElsewhere := own.IsPlaceholder() && primary != nil && !primary.Unused
		if own.IsReplica() || usedElsewhere {
			names = append(names, v.Source)
		}
	}
	return names
}

package volumes

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// KeptEmpty lists the named volumes that the task of spec with that index reads on this node, and that have to stay empty here. Docker
// fills an empty volume from the image even for a read-only mount, and a volume with files can have no replica beside it.
func (m *Manager) KeptEmpty(spec *api.Job, index int) (names []string) {
	for _, v := range spec.NamedVolumes(index) {
		own, primary := m.OwnRecord(v.Source), record.PrimaryOf(m.index.Volumes[v.Source])
		usedElsewhere := own.IsPlaceholder() && primary != nil && !primary.Unused
		if own.IsReplica() || usedElsewhere {
			names = append(names, v.Source)
		}
	}
	return names
}

package volumes

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// AsideName returns a name that no volume has for data of one that this node sets aside, such as "pgdata.n1-20261222-120410".
func (m *Manager) AsideName(volume string, now time.Time) string {
	for m.index.Volume(record.VolumeKey{Name: world.AsideName(volume, m.name, now), Engine: m.engine}) != nil {
		now = now.Add(time.Second)
	}
	return world.AsideName(volume, m.name, now)
}

// NoteAside returns the record of a volume that this node has made for data that it sets aside. Made is what the engine has noted
// with it.
func (m *Manager) NoteAside(v api.Volume, made int64, of record.Aside, now time.Time) ([]gossip.Record, error) {
	key := record.VolumeKey{Name: v.Source, Engine: m.engine}
	next := &record.Volume{Node: m.self, NodeName: m.name, Driver: "local", Options: v.Options, Incarnation: made, Key: key, Stamp: m.writer.First(uint64(m.index.NextIncarnation(key, now)))}
	if old := m.index.Volume(key); old != nil && !old.Removed {
		*next = *old
		next.Stamp = m.writer.Next(old.Stamp)
	}
	of.Why = reason.Cut(of.Why, maxCarried)
	next.Aside = &of
	return record.EncodeVolumes([]*record.Volume{next}, now)
}

// OwnAsides lists the volumes in which the engine of this node keeps data that were set aside, by name.
func OwnAsides(w *world.World) (out []*record.Volume) {
	for _, name := range slices.Sorted(maps.Keys(w.Index.Volumes)) {
		if v := w.Index.Volume(record.VolumeKey{Name: name, Engine: w.Engine}); v != nil && !v.Removed && v.Aside != nil {
			out = append(out, v)
		}
	}
	return out
}

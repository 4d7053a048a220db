package core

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

// IsAsideOfWorld reports whether an entry of a list of volumes keeps data that were set aside.
func IsAsideOfWorld(w *world.World, shown api.VolumeCopy) bool {
	v := w.Index.Volume(record.VolumeKey{Name: shown.Name, Engine: shown.Engine})
	return v != nil && v.Aside != nil
}

// OwnAsidesOfWorld lists the volumes in which the engine of this node keeps data that were set aside, by name.
func OwnAsidesOfWorld(w *world.World) (out []*record.Volume) {
	for _, name := range slices.Sorted(maps.Keys(w.Index.Volumes)) {
		if v := w.Index.Volume(record.VolumeKey{Name: name, Engine: w.Engine}); v != nil && !v.Removed && v.Aside != nil {
			out = append(out, v)
		}
	}
	return out
}

// keptSinceOfWorld returns the volume in which the earlier home of a volume has set aside its data since another one took over, or "".
func keptSinceOfWorld(w *world.World, volume string, came *record.Failover) string {
	if name := world.AsideName(volume, w.NameOf(came.Node), came.At); len(w.Volumes(name)) > 0 { // as the third release names it
		return name
	}
	for _, name := range slices.Sorted(maps.Keys(w.Index.Volumes)) {
		for _, v := range w.Index.Volumes[name] {
			if v.Aside != nil && v.Aside.Filled && v.Aside.Volume == volume && v.Key.Engine == came.Engine && int64(v.Stamp.Major) >= came.At.UnixMilli() {
				return name
			}
		}
	}
	return ""
}

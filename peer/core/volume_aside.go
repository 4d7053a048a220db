package core

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// AsideName returns a name that no volume has for data of one that this node sets aside, such as "pgdata.n1-20261222-120410".
func (m *Manager) AsideName(volume string, now time.Time) string {
	for m.index.Volume(record.VolumeKey{Name: asideName(volume, m.name, now), Engine: m.engine}) != nil {
		now = now.Add(time.Second)
	}
	return asideName(volume, m.name, now)
}

func asideName(volume, node string, at time.Time) string {
	const most = 50 // bytes of each of the two names, so that there is room for both
	return volume[:min(len(volume), most)] + "." + node[:min(len(node), most)] + "-" + at.UTC().Format("20060102-150405")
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

// IsAside reports whether an entry of a list of volumes keeps data that were set aside.
func (w *World) IsAside(shown api.VolumeCopy) bool {
	v := w.index.Volume(record.VolumeKey{Name: shown.Name, Engine: shown.Engine})
	return v != nil && v.Aside != nil
}

// OwnAsides lists the volumes in which the engine of this node keeps data that were set aside, by name.
func (w *World) OwnAsides() (out []*record.Volume) {
	for _, name := range slices.Sorted(maps.Keys(w.index.Volumes)) {
		if v := w.index.Volume(record.VolumeKey{Name: name, Engine: w.engine}); v != nil && !v.Removed && v.Aside != nil {
			out = append(out, v)
		}
	}
	return out
}

// keptSince returns the volume in which the earlier home of a volume has set aside its data since another one took over, or "".
func (w *World) keptSince(volume string, came *record.Failover) string {
	if name := asideName(volume, w.NameOf(came.Node), came.At); len(w.Volumes(name)) > 0 { // as the third release names it
		return name
	}
	for _, name := range slices.Sorted(maps.Keys(w.index.Volumes)) {
		for _, v := range w.index.Volumes[name] {
			if v.Aside != nil && v.Aside.Filled && v.Aside.Volume == volume && v.Key.Engine == came.Engine && int64(v.Stamp.Major) >= came.At.UnixMilli() {
				return name
			}
		}
	}
	return ""
}

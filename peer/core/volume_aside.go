package core

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// Data that would be replaced, and of which nothing proves that they exist elsewhere, are set aside: they get a volume of their own
// on the node that has them. Only a person removes that.

// AsideOf says of a volume whose data it keeps.
type AsideOf struct {
	Volume string `json:"volume"`
	Why    string `json:"why"`              // a sentence for users
	Filled bool   `json:"filled,omitempty"` // the volume has these data; until then they are where they were
}

// AsideName returns a name that no volume has for data of one that this node sets aside, such as "pgdata.n1-20261222-120410".
func (m *Manager) AsideName(volume string, now time.Time) string {
	for m.index.volume(VolumeKey{asideName(volume, m.name, now), m.engine}) != nil {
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
func (m *Manager) NoteAside(v api.Volume, made int64, of AsideOf, now time.Time) ([]gossip.Record, error) {
	key := VolumeKey{v.Source, m.engine}
	next := &VolumeCopy{Node: m.self, Name: m.name, Driver: "local", Options: v.Options, Made: made, Key: key, Stamp: m.writer.First(uint64(m.index.newVolume(key, now)))}
	if old := m.index.volume(key); old != nil && !old.Removed {
		*next = *old
		next.Stamp = m.writer.Next(old.Stamp)
	}
	of.Why = reason.Cut(of.Why, maxCarried)
	next.Aside = &of
	return volumeRecords([]*VolumeCopy{next}, now)
}

// IsAside reports whether an entry of a list of volumes keeps data that were set aside.
func (w *World) IsAside(shown api.VolumeCopy) bool {
	v := w.index.volume(VolumeKey{shown.Name, shown.Engine})
	return v != nil && v.Aside != nil
}

// OwnAsides lists the volumes in which the engine of this node keeps data that were set aside, by name.
func (w *World) OwnAsides() (out []*VolumeCopy) {
	for _, name := range slices.Sorted(maps.Keys(w.index.volumes)) {
		if v := w.index.volume(VolumeKey{name, w.engine}); v != nil && !v.Removed && v.Aside != nil {
			out = append(out, v)
		}
	}
	return out
}

// WhyAside says which data a volume with Aside keeps. Filled says that it is known to have them.
func (v *VolumeCopy) WhyAside(filled bool) *reason.Reason {
	if filled {
		return reason.New(reason.SetAside, v.Aside.Why)
	}
	return reason.New(reason.ToSetAside, v.Aside.Why)
}

// WhyGone says that the engine of a node lacks a volume with Aside or, with known, only its directory.
func (v *VolumeCopy) WhyGone(node string, known bool) *reason.Reason {
	switch dir := (api.Volume{Type: "volume", Options: v.Options}).Directory(); {
	case known:
		return reason.New(reason.AsideNoDisk, v.Aside.Why)
	case dir != "":
		return reason.New(reason.AsideInDir, dir, v.Key.Name, node)
	}
	return reason.New(reason.AsideGone, v.Key.Name, node)
}

// keptSince returns the volume in which the earlier home of a volume has set aside its data since another one took over, or "".
func (w *World) keptSince(volume string, came *Came) string {
	if name := asideName(volume, w.NameOf(came.Node), came.At); len(w.Volumes(name)) > 0 { // as the third release names it
		return name
	}
	for _, name := range slices.Sorted(maps.Keys(w.index.volumes)) {
		for _, v := range w.index.volumes[name] {
			if v.Aside != nil && v.Aside.Filled && v.Aside.Volume == volume && v.Key.Engine == came.Engine && int64(v.Stamp.Major) >= came.At.UnixMilli() {
				return name
			}
		}
	}
	return ""
}

package status

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// IsAside reports whether an entry of a list of volumes keeps data that were set aside.
func IsAside(w *world.World, shown api.VolumeCopy) bool {
	v := w.Index.Volume(record.VolumeKey{Name: shown.Name, Engine: shown.Engine})
	return v != nil && v.Aside != nil
}

// keptSince returns the volume in which the earlier home of a volume has set aside its data since another one took over, or "".
func keptSince(w *world.World, volume string, came *record.Failover) string {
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

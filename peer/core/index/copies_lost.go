package index

import (
	"slices"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// HasReplicas reports whether an engine has copies of all volumes of a load.
func (x *Index) HasReplicas(l record.VolumeGroup, engine string) bool {
	return len(l.Volumes) > 0 && !slices.ContainsFunc(l.Volumes, func(name string) bool { return !x.HasReplica(name, engine) })
}

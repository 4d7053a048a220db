package index

import (
	"maps"
	"math"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// Replicated lists the volumes that have copies, or that some job wants to have them, by name.
func (x *Index) Replicated() []string {
	some := map[string]bool{}
	for _, j := range x.Jobs {
		if j.Removed || j.Spec.Copies == 0 {
			continue
		}
		for i := range j.Spec.Replicas {
			for _, name := range j.Spec.BindingVolumes(i) {
				some[name] = true
			}
		}
	}
	for name, copies := range x.Volumes {
		if slices.ContainsFunc(copies, func(v *record.Volume) bool { return v.Replica }) {
			some[name] = true
		}
	}
	return slices.Sorted(maps.Keys(some))
}

// CreatedAt returns when an engine made a volume, in Unix ms.
func (x *Index) CreatedAt(volume, engine string) uint64 {
	if v := x.Volume(record.VolumeKey{Name: volume, Engine: engine}); v != nil {
		return v.Stamp.Major
	}
	return math.MaxUint64
}

// HasReplica reports whether an engine has a copy of a volume for the case that its home is lost.
func (x *Index) HasReplica(volume, engine string) bool {
	v := x.Volume(record.VolumeKey{Name: volume, Engine: engine})
	return v != nil && !v.Removed && v.Replica
}

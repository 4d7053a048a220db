package record

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// OriginOf returns the origin of a volume from all of its records, or "" if none knows it. Adoption outweighs the other origins,
// because it keeps the data.
func OriginOf(records []*Volume) (origin string) {
	createdByOrch := slices.ContainsFunc(records, func(v *Volume) bool { return v.Incarnation != 0 })
	for _, v := range records {
		unlabelledPlugin := v.Shared && createdByOrch // only the engine that created a network volume has its label
		if v.Origin == api.OriginAdopted || v.existedBefore() && !unlabelledPlugin {
			return api.OriginAdopted
		}
		origin = cmp.Or(origin, v.Origin)
	}
	return origin
}

// existedBefore reports whether the engine has the volume v, and orch did not create it there. The record of a replica does not tell,
// since it can precede the volume.
func (v *Volume) existedBefore() bool {
	return v.Incarnation == 0 && !v.MayBeEmpty && !v.Replica && !v.Awaited()
}

// Inherit gives v the project and the origin that the other records of its name have, so that these outlast any one record.
func (v *Volume) Inherit(records []*Volume) {
	for _, other := range records {
		v.Project = cmp.Or(v.Project, other.Project)
	}
	v.Origin = cmp.Or(OriginOf(records), v.Origin)
}

package record

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// OriginOf determines a volume's origin from all its records, or returns "" if it is unknown. "Adopted" takes precedence over other
// origins, because the data of adopted volumes is kept.
func OriginOf(records []*Volume) (origin string) {
	createdByOrch := slices.ContainsFunc(records, func(v *Volume) bool { return v.Incarnation != 0 })
	for _, v := range records {
		// A network volume has orch's label only on the engine that created it, so it merely looks adopted on the others.
		unlabelledPlugin := v.Shared && createdByOrch
		if v.Origin == api.OriginAdopted || v.existedBefore() && !unlabelledPlugin {
			return api.OriginAdopted
		}
		origin = cmp.Or(origin, v.Origin)
	}
	return origin
}

// existedBefore reports whether the volume exists on its engine without having been created by orch. It is false for a copy, whose record
// can be written before the volume exists.
func (v *Volume) existedBefore() bool {
	return v.Incarnation == 0 && !v.MayBeEmpty && !v.Replica && !v.Awaited()
}

// Inherit copies the project and origin from the volume's other records, so that this information survives the removal of any one record.
func (v *Volume) Inherit(records []*Volume) {
	for _, other := range records {
		v.Project = cmp.Or(v.Project, other.Project)
	}
	v.Origin = cmp.Or(OriginOf(records), v.Origin)
}

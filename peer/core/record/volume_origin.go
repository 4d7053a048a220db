package record

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// OriginOf determines a volume's origin from all its records, or returns "" if it is unknown. "Adopted" takes precedence over other
// origins, because the data of adopted volumes is kept.
func OriginOf(records []*Volume) string {
	if isAdopted(records) {
		return api.OriginAdopted
	}
	for _, volume := range records {
		if volume.Origin != "" {
			return volume.Origin
		}
	}
	return ""
}

// isAdopted reports whether any record of a volume shows that the volume was created outside orch.
func isAdopted(records []*Volume) bool {
	createdByOrch := slices.ContainsFunc(records, (*Volume).createdByOrch)
	for _, volume := range records {
		if volume.Origin == api.OriginAdopted {
			return true
		}

		// A network volume has orch's label only on the engine that created it, so it merely looks adopted elsewhere.
		if volume.OnNetworkStorage && createdByOrch {
			continue
		}
		if volume.existedBefore() {
			return true
		}
	}
	return false
}

// createdByOrch reports whether the volume has the incarnation that orch gives to the volumes it creates.
func (v *Volume) createdByOrch() bool { return v.Incarnation != 0 }

// existedBefore reports whether the volume exists on its engine without having been created by orch.
func (v *Volume) existedBefore() bool {
	// These records can be written before the volume exists.
	if v.MayBeEmpty || v.Copy || v.AwaitsRestore() {
		return false
	}
	return !v.createdByOrch()
}

// InheritProjectAndOrigin copies the project and origin from the volume's other records, so that this information survives the removal of any one record.
func (v *Volume) InheritProjectAndOrigin(records []*Volume) {
	for _, other := range records {
		if v.Project == "" {
			v.Project = other.Project
		}
		if v.DeployedFrom == "" {
			v.DeployedFrom = other.DeployedFrom
		}
	}
	if origin := OriginOf(records); origin != "" {
		v.Origin = origin
	}
}

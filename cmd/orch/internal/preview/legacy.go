package preview

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// This file has all that commands assume about the volumes that a node of an earlier release lists. Such a node sends no Origin, Project,
// LateWrites or Directory, and states the last two only in the sentences of Reason.

// isLegacy reports whether a node of an earlier release has listed the entry of a named volume.
func isLegacy(entry api.VolumeCopy) bool { return entry.Origin == "" && entry.Path == "" }

// LacksOwners reports whether a list has unused volumes of which the node that answers cannot say for which project they were created.
func LacksOwners(all []api.VolumeCopy) bool {
	return slices.ContainsFunc(all, func(entry api.VolumeCopy) bool { return isLegacy(entry) && len(entry.Jobs) == 0 })
}

// complete returns the entries of one volume with the fields that an earlier release leaves out, as far as they can be derived.
func complete(entries []api.VolumeCopy) []api.VolumeCopy {
	createdByOrch := slices.ContainsFunc(entries, func(e api.VolumeCopy) bool { return !e.Adopted })
	adopted := slices.ContainsFunc(entries, func(e api.VolumeCopy) bool { return e.Adopted && !(e.Shared && createdByOrch) })

	entries = slices.Clone(entries)
	for i := range entries {
		e := &entries[i]
		if !isLegacy(*e) {
			continue
		}

		e.Origin = api.OriginUnknown
		if adopted {
			e.Origin = api.OriginAdopted
		}
		e.LateWrites = strings.Contains(e.Reason, "may have writes that the new home lacks")
		_, where, _ := strings.Cut(e.Reason, "its files are in the directory ")
		dir, jobs, mounted := strings.Cut(where, ", mounted by ")
		e.Directory = dir
		if mounted {
			e.DirectoryJobs = strings.Split(jobs, ", ")
		}
	}
	return entries
}

// CheckLateWrites refuses to remove the entries of a volume from one node if the node that answers would delete late writes with them.
// An earlier release sets these aside only once the former primary has become a copy.
func CheckLateWrites(entries []api.VolumeCopy) error {
	for i, e := range complete(entries) {
		if isLegacy(entries[i]) && !e.Copy && setsAside(e) {
			return refuse(describe(e)+" "+lateWrites+", and the node that answers would delete them",
				"upgrade that node, or wait until "+e.NodeName+" is back and has set them aside")
		}
	}
	return nil
}

package policy

// This file decides which host paths are on a disk that is not mounted, or that was replaced.

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// RootDisk is the mount point of the root file system, which is never missing.
const RootDisk = "/"

// Disks maps directories to the mount points of the disks on which a node has seen them. An entry
// also covers the paths below its directory, unless they have an entry of their own.
type Disks map[string]string

// Of returns the mount point of the disk that should hold the path, or "" if none is known.
func (d Disks) Of(path string) string {
	var closest string
	for dir := range d {
		if isWithin(path, dir) && len(dir) > len(closest) {
			closest = dir
		}
	}
	if d[closest] == RootDisk {
		return ""
	}
	return d[closest]
}

// With returns the disks after a directory was seen on the file system at the mount point.
func (d Disks) With(dir, point string) Disks {
	next := Disks{}
	maps.Copy(next, d)
	delete(next, dir)
	if point != RootDisk {
		next[point] = point
	}

	// A symbolic link can lead to another disk than its path suggests.
	expected := next.Of(dir)
	if expected != point && (expected != "" || point != RootDisk) {
		next[dir] = point
	}
	return next
}

// Without returns the disks after a user has given up the one at the mount point.
func (d Disks) Without(point string) Disks {
	next := maps.Clone(d)
	maps.DeleteFunc(next, func(_, disk string) bool { return disk == point })
	return next
}

// Missing returns the sorted mount points at which nothing is mounted.
func (d Disks) Missing(isMounted func(point string) bool) []string {
	points := slices.Compact(slices.Sorted(maps.Values(d)))
	return slices.DeleteFunc(points, func(point string) bool { return point == RootDisk || isMounted(point) })
}

// IsOnNestedDisk reports whether a path is on one of the mounted file systems, and that is mounted below the given point.
// The path is then complete without the disk of that point.
func IsOnNestedDisk(path, point string, mounted ...string) bool {
	return slices.ContainsFunc(mounted, func(nested string) bool {
		return nested != point && isWithin(nested, point) && isWithin(path, nested)
	})
}

// DiskUse is what a node remembers about the disk with one directory of a task.
type DiskUse struct {
	ID string `json:"id"` // see [runtime.DirState.Disk]
}

// IsReplacedBy reports whether a directory in the given state is on a blank disk in place of this one. Files on another
// disk are taken for a copy of the data.
func (u DiskUse) IsReplacedBy(found runtime.DirState) bool {
	return u.ID != "" && found.Disk != "" && found.Disk != u.ID && found.Empty
}

// HostDirs returns the host paths with data that a task reads or writes, including scratch mounts.
func HostDirs(spec *api.Job, slot int) []string {
	writer := api.Job{Volumes: slices.Clone(spec.Volumes)}
	for i := range writer.Volumes {
		writer.Volumes[i].ReadOnly = false
	}
	return append(writer.Data(), VolumeDirs(spec, slot)...)
}

// VolumeDirs returns the host directories behind a task's named volumes.
func VolumeDirs(spec *api.Job, slot int) (dirs []string) {
	for _, volume := range spec.NamedVolumes(slot) {
		if dir := volume.Directory(); dir != "" {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// ReachesDisk reports whether one of the directories is on the disk or contains its mount point.
// The root directory does not count, because monitoring tools mount it for other purposes.
func ReachesDisk(dirs []string, point string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return isWithin(dir, point) || isWithin(point, dir) })
}

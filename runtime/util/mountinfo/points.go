package mountinfo

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
)

// PointsIn returns the mount points at and below dir, relative to it and sorted. Dir itself is ".". A directory that does not exist
// has none. Subvolumes of btrfs do not count as mounts, and on systems other than Linux the result is empty.
func PointsIn(dir string) ([]string, error) {
	dir, err := filepath.EvalSymlinks(dir)
	if err == nil {
		dir, err = filepath.Abs(dir)
	}
	var table Table
	if err == nil {
		table, err = Read()
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return pointsIn(table, dir), err
}

// PointsBelow is [PointsIn] without dir itself.
func PointsBelow(dir string) ([]string, error) {
	points, err := PointsIn(dir)
	return slices.DeleteFunc(points, func(point string) bool { return point == "." }), err
}

// pointsIn returns the mount points at and below dir that table lists.
func pointsIn(table Table, dir string) (points []string) {
	for _, m := range table {
		if point, err := filepath.Rel(dir, m.Point); err == nil && filepath.IsLocal(point) {
			points = append(points, point)
		}
	}
	slices.Sort(points)
	return slices.Compact(points)
}

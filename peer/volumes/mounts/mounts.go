// Package mounts finds the file systems that are mounted at and below a directory. Subvolumes of btrfs do not count as mounts. On systems
// other than Linux it finds none.
package mounts

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

// In returns the mount points at and below dir, relative to it and sorted. Dir itself is ".". A directory that does not exist
// has none.
func In(dir string) ([]string, error) {
	dir, err := filepath.EvalSymlinks(dir)
	if err == nil {
		dir, err = filepath.Abs(dir)
	}
	var table mountinfo.Table
	if err == nil {
		table, err = mountinfo.Read()
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return pointsIn(table, dir), err
}

// Below is [In] without dir itself.
func Below(dir string) ([]string, error) {
	points, err := In(dir)
	return slices.DeleteFunc(points, func(point string) bool { return point == "." }), err
}

// pointsIn returns the mount points at and below dir that table lists.
func pointsIn(table mountinfo.Table, dir string) (points []string) {
	for _, m := range table {
		if point, err := filepath.Rel(dir, m.Point); err == nil && filepath.IsLocal(point) {
			points = append(points, point)
		}
	}
	slices.Sort(points)
	return slices.Compact(points)
}

// Package mounts finds the file systems that are mounted at and below a directory. Subvolumes of btrfs do not count as mounts. On systems
// other than Linux it finds none.
package mounts

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// In returns the mount points at and below dir, relative to it and sorted. Dir itself is ".". A directory that does not exist
// has none.
func In(dir string) ([]string, error) {
	dir, err := filepath.EvalSymlinks(dir)
	if err == nil {
		dir, err = filepath.Abs(dir)
	}
	var table []byte
	if err == nil {
		table, err = os.ReadFile("/proc/self/mountinfo")
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return parse(string(table), dir), err
}

// Below is [In] without dir itself.
func Below(dir string) ([]string, error) {
	points, err := In(dir)
	return slices.DeleteFunc(points, func(point string) bool { return point == "." }), err
}

// parse returns the mount points at and below dir that a table in the form of proc_pid_mountinfo(5) lists.
func parse(table, dir string) (points []string) {
	for line := range strings.Lines(table) {
		fields := strings.Split(line, " ")
		if len(fields) < 5 {
			continue
		}
		if point, err := filepath.Rel(dir, unescape(fields[4])); err == nil && filepath.IsLocal(point) {
			points = append(points, point)
		}
	}
	slices.Sort(points)
	return slices.Compact(points)
}

// unescape replaces the octal escapes with which the kernel writes white space and backslashes.
func unescape(s string) string {
	var out strings.Builder
	for i := 0; i < len(s); i++ {
		c := s[i]
		if c == '\\' && i+3 < len(s) {
			if n, err := strconv.ParseUint(s[i+1:i+4], 8, 8); err == nil {
				c, i = byte(n), i+3
			}
		}
		out.WriteByte(c)
	}
	return out.String()
}

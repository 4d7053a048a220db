package dirtest

import (
	"io/fs"
	"strings"
)

// Harmless reports whether a fuzz target may carry out a step with this mode and these paths. Tests may run as root, so a step
// makes no device or pipe, which a later one could write to. And if the check of paths were broken, a path would still stay in a
// test's directory that is two levels above the tree.
func Harmless(mode fs.FileMode, paths ...string) bool {
	for _, p := range paths {
		if strings.HasPrefix(p, "/") || strings.Count(p, "..") > 2 {
			return false
		}
	}
	return mode.Type()&^(fs.ModeDir|fs.ModeSymlink) == 0
}

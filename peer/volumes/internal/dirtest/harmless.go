package dirtest

import (
	"io/fs"
	"strings"
)

// Harmless reports whether a fuzz target may apply a step with this mode and these paths. Tests may run as root, so a step must not
// create a device or pipe, which a later step could write to. And even if the product's check of paths were broken, an accepted path
// stays within the test's directory, two levels above the tree.
func Harmless(mode fs.FileMode, paths ...string) bool {
	for _, p := range paths {
		if strings.HasPrefix(p, "/") || strings.Count(p, "..") > 2 {
			return false
		}
	}
	return mode.Type()&^(fs.ModeDir|fs.ModeSymlink) == 0
}

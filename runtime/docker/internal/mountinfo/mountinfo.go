// Package mountinfo reads the mount table of this process, /proc/self/mountinfo. It never touches the mounted file systems, so it
// works even if one of them hangs.
package mountinfo

import (
	"os"
	"path/filepath"
	"strings"
)

// Read returns the text of /proc/self/mountinfo, or "" on systems without that file.
func Read() string {
	b, _ := os.ReadFile("/proc/self/mountinfo")
	return string(b)
}

// FileSystem returns the mount point and the type of the file system that has path, according to mounts, the text of a mountinfo file.
// It follows no symbolic links, and returns "" if no mount matches.
func FileSystem(mounts, path string) (at, kind string) {
	path = filepath.Clean(path)
	for line := range strings.Lines(mounts) {
		before, after, ok := strings.Cut(line, " - ")
		fields := strings.Fields(before)
		types := strings.Fields(after)
		if !ok || len(fields) < 5 || len(types) == 0 {
			continue
		}
		point := Unescape(fields[4])
		if path != point && !strings.HasPrefix(path, strings.TrimSuffix(point, "/")+"/") {
			continue
		}
		if len(point) >= len(at) { // of two mounts at one place the later one hides the other
			at, kind = point, types[0]
		}
	}
	return at, kind
}

// Unescape decodes the octal escapes, such as \040 for a space, that the kernel writes into the paths of a mountinfo file.
func Unescape(field string) string { return escapes.Replace(field) }

var escapes = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// Package mountinfo reads the mount table of this process, /proc/self/mountinfo. It never touches the mounted file systems, so it
// works even if one of them hangs.
package mountinfo

import (
	"os"
	"path/filepath"
	"strings"
)

// Read returns the mountinfo file of this process, or "" where there is none.
func Read() string {
	b, _ := os.ReadFile("/proc/self/mountinfo")
	return string(b)
}

// FileSystem returns where the file system is mounted that path is on, and its type, according to the text of
// a mountinfo file. It returns "" if the text does not say.
func FileSystem(mounts, path string) (at, kind string) {
	path = filepath.Clean(path)
	for line := range strings.Lines(mounts) {
		before, after, ok := strings.Cut(line, " - ")
		fields, types := strings.Fields(before), strings.Fields(after)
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

// Unescape reverts how the kernel writes special characters in the names of directories.
func Unescape(field string) string { return escapes.Replace(field) }

var escapes = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

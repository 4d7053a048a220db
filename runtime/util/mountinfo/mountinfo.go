// Package mountinfo reads the mount table of this process, /proc/self/mountinfo. [Read] and [Table] never touch the mounted file
// systems, so they work even if one of them hangs. [PointsIn] and [PointsBelow] resolve the symbolic links in their argument.
package mountinfo

import (
	"os"
	"path/filepath"
	"strings"
)

// Mount is one line of a mount table.
type Mount struct {
	Root    string // the directory of the file system that is mounted; "/" for all of it
	Point   string // where it is mounted
	Type    string // the type of the file system, such as ext4
	Options string // the options of the file system, separated by commas
}

// Table is a mount table, in the kernel's order.
type Table []Mount

// Read returns the mount table of this process. On systems without one, the error is [os.ErrNotExist].
func Read() (Table, error) {
	text, err := os.ReadFile("/proc/self/mountinfo")
	return Parse(string(text)), err
}

// unescaper decodes the octal escapes with which the kernel writes white space and backslashes.
var unescaper = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// Parse parses a text in the form of proc_pid_mountinfo(5). It skips lines without a mount point, so that an odd line
// does not hide the other mounts.
func Parse(text string) Table {
	var t Table
	for line := range strings.SplitSeq(text, "\n") {
		mount, fileSystem, _ := strings.Cut(line, " - ")
		fields := strings.Split(mount, " ")
		if len(fields) < 5 {
			continue
		}
		kind, rest, _ := strings.Cut(fileSystem, " ")
		_, options, _ := strings.Cut(rest, " ") // after the source, which can be empty
		t = append(t, Mount{
			Root:    unescaper.Replace(fields[3]),
			Point:   unescaper.Replace(fields[4]),
			Type:    kind,
			Options: unescaper.Replace(options),
		})
	}
	return t
}

// Find returns the mount that has path, or the zero Mount. It follows no symbolic links.
func (t Table) Find(path string) Mount {
	path = filepath.Clean(path)
	var found Mount
	for _, m := range t {
		has := path == m.Point || strings.HasPrefix(path, strings.TrimSuffix(m.Point, "/")+"/")
		if has && len(m.Point) >= len(found.Point) { // of two mounts at one place the later one hides the other
			found = m
		}
	}
	return found
}

// Cgroup2 is the key of the hierarchy of version 2 in the result of [Table.Cgroups]. As in /proc/PID/cgroup, it
// is empty.
const Cgroup2 = ""

// Cgroups returns where whole cgroup hierarchies are mounted. One of version 1 is listed under each of its options,
// such as "freezer" or "name=systemd".
func (t Table) Cgroups() map[string]string {
	points := map[string]string{}
	for _, m := range t {
		if m.Root != "/" {
			continue
		}
		switch m.Type {
		case "cgroup2":
			points[Cgroup2] = m.Point
		case "cgroup":
			for option := range strings.SplitSeq(m.Options, ",") {
				points[option] = m.Point
			}
		}
	}
	return points
}

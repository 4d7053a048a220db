package api

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Data returns the paths on the node where the tasks of j keep data, sorted. These are the sources
// of all writable mounts, except those in Scratch and those that hold no data: sockets, the time
// zone, and what is below /dev, /proc and /sys.
//
// A task that has data stays on the node that has them, and two copies of it never run at once.
func (j Job) Data() []string {
	var out []string
	for _, v := range j.written() {
		if v.OfNode() {
			out = append(out, v.Source)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// Writes reports whether the tasks of j write data that must not be lost: to directories of their
// node, or to named volumes.
func (j Job) Writes() bool { return len(j.written()) > 0 }

// WrittenVolumes returns the named volumes to which the tasks of j write data that must not be lost.
func (j Job) WrittenVolumes() []Volume {
	return slices.DeleteFunc(j.written(), func(v Volume) bool { return !v.Named() })
}

// BothWrite returns the name of a volume, or a directory, to which the tasks of both j and o write if they run
// on the same node. It returns "" if there is none.
func (j Job) BothWrite(o Job) string {
	for _, v := range j.written() {
		if slices.ContainsFunc(o.written(), v.shares) {
			return v.Source
		}
	}
	return ""
}

// written returns the mounts of j to which its tasks write data that must not be lost.
func (j Job) written() []Volume {
	return slices.DeleteFunc(slices.Clone(j.Volumes), func(v Volume) bool {
		return v.ReadOnly || v.OfImage() || v.OfNode() && noData.MatchString(v.Source) || j.scratch(v)
	})
}

// shares reports whether v and o are the same volume, or one is a directory in the other.
func (v Volume) shares(o Volume) bool {
	if v.Named() && o.Named() && (Job{Volumes: []Volume{v}}.Mounts(o.Source) || Job{Volumes: []Volume{o}}.Mounts(v.Source)) {
		return true
	}
	a, b := v.directory(), o.directory()
	return a != "" && b != "" && (a == b || strings.HasPrefix(a, b+"/") || strings.HasPrefix(b, a+"/"))
}

// directory returns the directory or file of the node that v shows, or "".
func (v Volume) directory() string {
	if v.Named() {
		if strings.Contains(v.Options["o"], "bind") {
			return v.Options["device"]
		}
		return ""
	}
	return v.Source
}

var noData = regexp.MustCompile(`\.sock$|^/(dev|proc|sys)(/|$)|^/etc/(localtime|timezone)$`)

// scratch reports whether the data of v may be lost.
func (j Job) scratch(v Volume) bool { return slices.ContainsFunc(j.Scratch, v.isIn) }

// isIn reports whether v is mounted at dir or below it in the task.
func (v Volume) isIn(dir string) bool {
	return v.Target == dir || strings.HasPrefix(v.Target, dir+"/")
}

func (j Job) validateScratch(bad *faults) {
	bad.atMost("scratch", len(j.Scratch), maxMounts)
	for i, dir := range j.Scratch {
		at := fmt.Sprintf("scratch/%d", i)
		if !path.IsAbs(dir) || dir == "/" {
			bad.add(at, "%.80q is not the path of a mount in the task (write it like /cache)", dir)
			continue
		}
		checkPath(bad, at, dir)
		if !slices.ContainsFunc(j.Volumes, func(v Volume) bool { return v.isIn(dir) }) {
			bad.add(at, "nothing is mounted at %.80s in the task: name the TARGET of a volume", dir)
		}
	}
}

// keepScratch gives j, if it has no scratch paths, those of old at which it still mounts something.
func keepScratch(j *Job, old Job) {
	if len(j.Scratch) == 0 {
		j.Scratch = slices.DeleteFunc(slices.Clone(old.Scratch), func(dir string) bool {
			return !slices.ContainsFunc(j.Volumes, func(v Volume) bool { return v.isIn(dir) })
		})
	}
}

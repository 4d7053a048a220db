package deploy

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/sharing"
)

// mountAt returns the job's mount at the given container path, or the zero value if there is none.
func mountAt(job api.Job, path string) api.Volume {
	for _, mount := range job.Volumes {
		if mount.Target == path {
			return mount
		}
	}
	return api.Volume{}
}

// isMounted reports whether a result of mountAt is a real mount.
func isMounted(mount api.Volume) bool { return mount.Target != "" }

// hasMountAt reports whether the job mounts anything at the given container path.
func hasMountAt(job api.Job, path string) bool { return isMounted(mountAt(job, path)) }

// hasMount reports whether the job mounts the same source at the same path.
func hasMount(job api.Job, mount api.Volume) bool {
	return sameSource(mount, mountAt(job, mount.Target))
}

// isStorage reports whether the mount exists and may contain data. Image mounts contain only code.
func isStorage(mount api.Volume) bool { return isMounted(mount) && !mount.OfImage() }

// isDataMount reports whether the job stores files in the mount that are not disposable.
func isDataMount(job api.Job, mount api.Volume) bool {
	return isMounted(mount) && sharing.IsWritten(job, mount)
}

// mountPaths returns the paths at which the jobs mount something, each once, in the order of the jobs.
func mountPaths(jobs ...api.Job) (paths []string) {
	for _, job := range jobs {
		for _, v := range job.Volumes {
			if !slices.Contains(paths, v.Target) {
				paths = append(paths, v.Target)
			}
		}
	}
	return paths
}

// isWritable reports whether tasks can store files in the mount, including scratch files. It is false for a socket, a device or the zero
// value.
func isWritable(v api.Volume) bool {
	return isMounted(v) && api.Job{Volumes: []api.Volume{v}}.Writes()
}

// isWrittenBy reports whether any of the jobs writes to the data behind the mount. A mount of a volume's copy counts as the volume itself.
func isWrittenBy(v api.Volume, jobs []api.Job) bool {
	// BothWrite compares only writable mounts, so treat this one as a writable mount of the original data.
	v.ReadOnly = false
	if v.OfCopy() {
		v.Type = "volume"
	}
	return slices.ContainsFunc(jobs, func(j api.Job) bool { return j.BothWrite(api.Job{Volumes: []api.Volume{v}}) != "" })
}

// isScratch reports whether the mount is at or below one of the job's scratch paths, whose contents are disposable.
func isScratch(job api.Job, v api.Volume) bool {
	return slices.ContainsFunc(job.Scratch, func(dir string) bool { return isBelow(v.Target, dir) })
}

func sameSource(a, b api.Volume) bool { return a.Type == b.Type && a.Source == b.Source }

// isBelow reports whether path is dir, or is inside it.
func isBelow(path, dir string) bool { return path == dir || strings.HasPrefix(path, dir+"/") }

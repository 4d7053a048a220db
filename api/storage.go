package api

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// Labels that let a job use the anonymous volumes of another job in its project.
const (
	// LabelVolumesFrom lists the jobs whose anonymous volumes the tasks mount too, separated by commas. A name that ends with ":ro"
	// mounts them read-only.
	LabelVolumesFrom = "orch.volumes-from"
	// LabelLike names the job that a one-off command was copied from. The command gets new anonymous volumes instead of that job's.
	LabelLike = "orch.like"
	// LabelPreStartImage is "true" on a pre_start step that runs the image of its service. The service inherits the volumes that the step
	// gets for the image's VOLUME paths.
	LabelPreStartImage = "orch.pre-start.image"
)

// StorageKind is the type of storage mounted at a path in a task.
type StorageKind string

// The kinds of storage.
const (
	StorageVolume    StorageKind = "volume"    // a named volume
	StorageDirectory StorageKind = "directory" // a bind mount of a host file or directory
	// StorageAnonymous is an anonymous volume from a Compose file or an image's VOLUME instruction. It stays with its task through updates,
	// moves and drains. It is not replicated. If the node fails, a database or a service with one replica waits for the data.
	StorageAnonymous StorageKind = "anonymous"
)

// Storage is a mount whose files outlive the task's container.
type Storage struct {
	Path     string      `json:"path"` // the path in the container
	Kind     StorageKind `json:"kind"`
	Source   string      `json:"source,omitempty"` // the volume name or host path; empty until the volume is created
	ReadOnly bool        `json:"read_only,omitempty"`
	Scratch  bool        `json:"scratch,omitempty"` // whether the user has marked the data as disposable; see Job.Scratch
	// Declared is true for an anonymous volume whose path is a VOLUME of the image. Such a volume has one writer at a time.
	Declared bool `json:"declared,omitempty"`
}

// Storage lists the storage that j specifies for the task with that index. Only the task's node knows the VOLUME paths of the image and
// the names of the anonymous volumes, so [Task.Storage] is the complete list.
func (j Job) Storage(index int) (all []Storage) {
	for _, v := range j.Volumes {
		v = v.For(index)
		s := Storage{Path: v.Target, Source: v.Source, ReadOnly: v.ReadOnly, Scratch: j.isScratch(v)}

		switch {
		case j.IsAnonymous(v):
			s = Storage{Path: v.Target, Kind: StorageAnonymous, ReadOnly: v.ReadOnly}
		case v.Named():
			s.Kind = StorageVolume
		case v.OfNode() && !noData.MatchString(v.Source):
			s.Kind = StorageDirectory
		default:
			continue
		}
		all = append(all, s)
	}
	return all
}

// temporaryDirs are the directories in which programs keep files that they can do without.
var temporaryDirs = []string{"/tmp", "/var/tmp", "/run", "/var/run", "/var/cache", "/var/log"}

// IsDisposable reports whether a task of j may lose the files in s. That is so if the user has marked the path as scratch, or if s is an
// anonymous volume in a directory for temporary files. Any other writable storage is data.
func (j Job) IsDisposable(s Storage) bool {
	mount := Volume{Target: s.Path}
	if s.Kind == StorageAnonymous && slices.ContainsFunc(temporaryDirs, mount.isIn) {
		return true
	}
	return slices.ContainsFunc(j.UserScratch(), mount.isIn)
}

// IsData reports whether a task of j can write files to s that must not be lost.
func (j Job) IsData(s Storage) bool { return !s.ReadOnly && !j.IsDisposable(s) }

// AnonymousVolume returns the mount that represents an anonymous volume of the named job at target. The caller must also add target to
// Job.Scratch. A job stores an anonymous volume as a scratch volume.
func AnonymousVolume(job, target string) Volume {
	return Volume{Type: "volume", Source: job + strings.ReplaceAll(target, "/", "_"), Target: target}
}

// IsAnonymous reports whether the mount v of j is an anonymous volume. It returns false if the user also declared the path as scratch.
func (j Job) IsAnonymous(v Volume) bool {
	return j.hasAnonymousName(v) && slices.Contains(j.Scratch, v.Target) && !j.IsDisposable(Storage{Path: v.Target})
}

// AnonymousVolumes returns the mounts of j that are anonymous volumes.
func (j Job) AnonymousVolumes() (all []Volume) {
	for _, v := range j.Volumes {
		if j.IsAnonymous(v) {
			all = append(all, v)
		}
	}
	return all
}

// UserScratch returns j.Scratch without the entries that only mark anonymous volumes.
func (j Job) UserScratch() []string {
	paths := slices.Clone(j.Scratch)
	for _, v := range j.Volumes {
		if i := slices.Index(paths, v.Target); i >= 0 && j.hasAnonymousName(v) {
			paths = slices.Delete(paths, i, i+1)
		}
	}
	return paths
}

// hasAnonymousName reports whether v has the name of an anonymous volume of j, or of the job from which j is derived.
func (j Job) hasAnonymousName(v Volume) bool {
	owner := cmp.Or(j.Labels[LabelLike], j.Labels[LabelPreStartOf], j.Name)
	return v.Named() && v.Source == AnonymousVolume(owner, v.Target).Source
}

// LeavesToImage reports whether an image VOLUME at target gets a persistent anonymous volume. This is the case if j neither mounts anything
// at target nor declares it as scratch.
func (j Job) LeavesToImage(target string) bool {
	return !j.MountsAt(target) && !j.IsDisposable(Storage{Path: target})
}

// MountsAt reports whether j mounts a volume, a directory or a tmpfs exactly at target.
func (j Job) MountsAt(target string) bool {
	for _, tmpfs := range j.Tmpfs {
		if at, _, _ := strings.Cut(tmpfs, ":"); path.Clean(at) == target {
			return true
		}
	}
	return slices.ContainsFunc(j.Volumes, func(v Volume) bool { return v.Target == target })
}

// Keeps reports whether a task of j reuses s, an anonymous volume from an earlier version of the task.
func (j Job) Keeps(s Storage) bool {
	inFile := slices.ContainsFunc(j.AnonymousVolumes(), func(v Volume) bool { return v.Target == s.Path })
	return inFile || s.Declared && j.LeavesToImage(s.Path)
}

// A VolumeSource is an entry of [LabelVolumesFrom].
type VolumeSource struct {
	Job      string
	ReadOnly bool
}

// String returns s as it is written in the label.
func (s VolumeSource) String() string {
	if s.ReadOnly {
		return s.Job + ":ro"
	}
	return s.Job
}

// VolumesFrom returns the jobs that [LabelVolumesFrom] lists.
func (j Job) VolumesFrom() (all []VolumeSource) {
	label := j.Labels[LabelVolumesFrom]
	if label == "" {
		return nil
	}

	for entry := range strings.SplitSeq(label, ",") {
		job, readOnly := strings.CutSuffix(entry, ":ro")
		all = append(all, VolumeSource{job, readOnly})
	}
	return all
}

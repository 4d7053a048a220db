package runtime

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"time"
)

// An AnonymousMount is an anonymous volume as one container mounts it.
type AnonymousMount struct {
	Path     string
	Volume   string // its name; in a Spec, "" lets the driver choose a [TaskVolume]
	ReadOnly bool
	Shared   bool // the volume is another task's

	Temporary bool // in a Spec: the volume is new, and is deleted with the container
	Declared  bool // in a Container: the image declares Path as a VOLUME
}

// TaskVolume is an anonymous volume that a driver has created for a task, and that no job names. The task's next container on the node
// inherits it; see Spec.Keep.
type TaskVolume struct {
	Name        string
	Job         string
	Incarnation int64
	Slot        int
	Since       uint64 // the epoch since which the task had been on this node when the volume was created; 0 if another node has sent it
	Path        string // where the task mounts it
	Made        time.Time
	Running     bool // a running container mounts it
}

// TaskVolumeName returns a name for v, whose data arrive from another node. Each transfer must have another id, and each try of it the
// same one.
func TaskVolumeName(v TaskVolume, transfer string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %q %q", v.Incarnation, v.Path, transfer))
	return fmt.Sprintf("orch-%s-%d-%x", v.Job, v.Slot, sum[:8])
}

// IsTaskVolumeName reports whether name has the form of those that the task volumes of that slot of a job have.
func IsTaskVolumeName(name, job string, slot int) bool {
	return strings.HasPrefix(name, fmt.Sprintf("orch-%s-%d-", job, slot))
}

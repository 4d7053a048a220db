// Package sharing classifies the data to which two programs write. Nodes and commands decide from its result whether to
// refuse, wait or warn:
//
//	who                            beside                               needs          result
//	orch deploy                    a service that left the file         Data           refusal
//	orch run --like, no command    the job that it copies               SameSource     refusal
//	orch deploy                    a container of docker compose        SameImage (*)  refusal
//	orch deploy                    a service of another project         SameImage (*)  warning; refusal in a node directory
//	a new task                     a container that orch did not start  SameImage      wait
//	a new task                     a service of another project         SameProgram    wait
//	a new task                     any other task                       Database       wait
//	a write of a job               a replica of that job                Data           warning
//
// (*) The same Compose project or service name is enough too.
package sharing

import (
	"cmp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// An Overlap says what two programs have in common if they run on one host. It is zero if they write to no common data.
type Overlap struct {
	Data string // a volume or directory to which both write

	SameSource  bool // both mount one volume or directory, and not merely directories that contain each other
	SameImage   bool // both run an image of the same repository
	SameProgram bool // they also have the same command, and mount Data at the same path

	Database string // the volume or directory in which both run a database server on the same files, or ""
}

// Classify compares what two jobs write to. To compare single tasks, pass the results of [Task].
func Classify(a, b api.Job) Overlap {
	data := a.BothWrite(b)
	if data == "" {
		return Overlap{}
	}

	overlap := Overlap{Data: data, SameImage: runtime.SameRepository(a.Image, b.Image), Database: commonDatabase(a, b)}
	sameCommand := slices.Equal(a.Command, b.Command) && slices.Equal(a.Entrypoint, b.Entrypoint)
	others := Written(b)
	for _, mount := range Written(a) {
		for _, other := range others {
			if !isSameSource(mount, other) {
				continue
			}

			// The smallest match names the data, so that both jobs arrive at the same name.
			name := min(mount.Source, other.Source)
			sameProgram := overlap.SameImage && sameCommand && mount.Target == other.Target && !isWithin(mount.Target, runtime.LogDir)
			if sameProgram && (!overlap.SameProgram || name < overlap.Data) {
				overlap.Data = name
				overlap.SameProgram = true
			}
			overlap.SameSource = true
		}
	}
	return overlap
}

// OfContainer is [Classify] for a container that orch did not start. Its engine has compared the mounts already, because
// only the engine can follow symbolic links.
func OfContainer(spec api.Job, container runtime.ForeignWriter) Overlap {
	return Overlap{Data: container.Data, SameImage: container.Runs(spec.Image)}
}

// RunSameImage reports whether two jobs run the same image. It also compares build IDs, because services that build an image from the
// same files each give it a different name.
func RunSameImage(a, b api.Job) bool {
	if a.PinnedImage() == b.PinnedImage() {
		return true
	}
	return a.BuildID() != "" && a.BuildID() == b.BuildID()
}

// Task returns the job with the names that its volumes have in one slot.
func Task(spec *api.Job, slot int) api.Job {
	task := *spec
	task.Volumes = make([]api.Volume, len(spec.Volumes))
	for i, mount := range spec.Volumes {
		task.Volumes[i] = mount.For(slot)
	}
	return task
}

// Written returns the volumes and directories to which a job writes persistent data.
func Written(spec api.Job) (mounts []api.Volume) {
	for _, mount := range spec.Volumes {
		if IsWritten(spec, mount) {
			mounts = append(mounts, mount)
		}
	}
	return mounts
}

// IsWritten reports whether the job writes persistent data to one of its mounts.
func IsWritten(spec api.Job, mount api.Volume) bool {
	return !spec.IsAnonymous(mount) && api.Job{Volumes: []api.Volume{mount}, Scratch: spec.UserScratch()}.Writes()
}

func isSameSource(a, b api.Volume) bool { return a.Source == b.Source || rootOf(a) == rootOf(b) }

// rootOf returns the host directory of a mount if that is known, and otherwise the name of its volume.
func rootOf(mount api.Volume) string { return cmp.Or(mount.Directory(), mount.Source) }

func isWithin(path, dir string) bool { return strings.HasPrefix(path+"/", dir+"/") }

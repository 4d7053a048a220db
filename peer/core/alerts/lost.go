package alerts

import (
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Docker lets users delete a volume that no container uses, which would go unnoticed until a task next starts. Nodes therefore check their
// idle volumes and report a [LostVolume] for each one that is missing.

// IdleVolumes returns the sorted names of the volumes that a job needs but no running task uses. It considers only volumes whose primary is
// on this node's engine and holds data.
func IdleVolumes(w *world.World) []string {
	var idle []string
	for name, users := range localVolumeUsers(w) {
		if users == 0 {
			idle = append(idle, name)
		}
	}
	slices.Sort(idle)
	return idle
}

// localVolumeUsers counts, by volume name, the running tasks that mount each of this node's primary volumes. A volume that
// a job needs is listed even if its count is 0.
func localVolumeUsers(w *world.World) map[string]int {
	users := map[string]int{}
	for job := range w.Index.With(index.Volumes).Values() {
		for i := range job.Spec.Replicas {
			task := w.AssignmentOf(job.Slot(i))
			running := 0
			if task != nil && task.State == api.Running {
				running = 1
			}

			for _, name := range job.Spec.BindingVolumes(i) {
				if hasLocalData(w, name) {
					users[name] += running // adding 0 still creates the entry
				}
			}
		}
	}
	return users
}

// hasLocalData reports whether the named volume's primary is on this node's engine and holds data.
func hasLocalData(w *world.World, name string) bool {
	primary := w.PrimaryOf(name)
	if primary == nil || primary.Key.Engine != w.Engine {
		return false
	}
	return !primary.Unused && !primary.MayBeEmpty
}

// isLost reports whether the primary volume is missing from its engine, according to either its record or its node's report.
func isLost(in Input, primary *record.Volume) bool {
	_, _, gone := findVolumeFact[LostVolume](in, primary)
	return gone || primary.Lost
}

// lostVolumeAlert builds the alert for a primary volume that has disappeared from Docker. The message states whether a
// copy exists.
func lostVolumeAlert(w *world.World, primary *record.Volume) api.Alert {
	name := primary.Key.Name
	node := w.NameOf(w.NodeOfVolume(primary))

	hasCopy := slices.ContainsFunc(w.Volumes(name), func(volume *record.Volume) bool { return volume.Copy })
	code := reason.VolumeMissingNoCopies
	if hasCopy {
		code = reason.VolumeMissingHasCopies
	}

	job := firstJobMounting(w, name)
	alert := newVolumeAlert(api.AlertCopyMissing, name, copyRequirement{job: job}, time.Time{}, reason.New(code, name, node))
	alert.Node = node
	if job == nil {
		alert.Command = fmt.Sprintf(reason.RunVolumesOnNode, node)
	}
	return alert
}

// firstJobMounting returns the first job, by name, that mounts the volume, or nil.
func firstJobMounting(w *world.World, volume string) *record.Job {
	var first *record.Job
	for job := range w.Index.With(index.Volumes).Values() {
		if !mountsVolume(job, volume) {
			continue
		}
		if first == nil || job.Spec.Name < first.Spec.Name {
			first = job
		}
	}
	return first
}

package world

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/sharing"
)

// A new image may convert its data for good. An automatic rollback therefore does not start the previous image on data on which the new
// one has run, if that data is a known database server's or the image declares it as a VOLUME.

// ChangesImage reports whether the job runs another image than its previous version. Two tags of one digest are the same image.
func ChangesImage(job *record.Job) bool {
	if job.Previous == nil || job.Spec.PinnedImage() == job.Previous.PinnedImage() {
		return false
	}
	return job.Spec.Digest == "" || job.Spec.Digest != job.Previous.Digest
}

// MayConvertData reports whether a task of the job's current version runs a new image on such data of the previous version. Declared has
// the VOLUME paths of the new image, and inherited has the paths of the anonymous volumes that the task got from its predecessor.
func MayConvertData(job *record.Job, slot int, declared, inherited []string) bool {
	if !ChangesImage(job) {
		return false
	}

	current := sharing.Task(&job.Spec, slot)
	previous := sharing.Task(job.Previous, slot)
	database := sharing.DatabasePath(current, inherited)
	belongsToImage := func(target string) bool {
		isBelow := func(dir string) bool { return strings.HasPrefix(target+"/", dir+"/") }
		return target == database || slices.ContainsFunc(declared, isBelow)
	}

	for _, target := range inherited {
		if belongsToImage(target) && previous.Keeps(api.Storage{Path: target, Declared: true}) {
			return true
		}
	}
	for _, mount := range sharing.Written(current) {
		if belongsToImage(mount.Target) && previous.BothWrite(api.Job{Volumes: []api.Volume{mount}}) != "" {
			return true
		}
	}
	return false
}

// IsRollbackBlocked reports whether the job's data rules out an automatic rollback. It never does if the job asks for rollbacks by name.
func (w *World) IsRollbackBlocked(job *record.Job) bool {
	if !ChangesImage(job) || job.Spec.Update.FailureAction == api.FailureRollback {
		return false
	}

	// A rollback also replaces the tasks whose update has succeeded, so every slot counts.
	for slot := range w.DesiredSlots(job) {
		task := w.AssignmentOf(job.Slot(slot))
		if task == nil {
			continue
		}
		if task.DataChangedBy > job.Previous.Generation {
			return true
		}

		// An update that began under 0.9.0 has stored no DataChangedBy, but the job alone reveals a database.
		hasRun := task.Hash == job.Hash && !task.StartedAt.IsZero()
		if hasRun && MayConvertData(job, slot, nil, task.AnonymousPaths()) {
			return true
		}
	}
	return false
}

package volumes

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

// A user can replace a missing volume with an empty one, and then fill it from a backup. This file records the progress of that restore.
// [policy.Gate] blocks the volume's jobs until it is complete.

// ToBeFilled lists the local volumes that were created empty to replace missing ones, and that must be filled from a backup before the
// auctioned slots may start.
func (p *Planner) ToBeFilled(call bidding.Call) (names []string) {
	for _, slot := range call.Slots {
		for _, name := range call.Job.BindingVolumes(slot) {
			local := p.OwnRecord(name)
			if local.Exists() && slices.Contains(local.WaitingJobs, call.Job.Name) {
				names = appendUnique(names, name)
			}
		}
	}
	return names
}

// noteFilled updates the restore progress ([record.Filling]) of the volumes that the assignment's task has run with. It skips attended
// tasks, see [Planner.NoteRestoreProgress].
func (p *Planner) noteFilled(task *record.Assignment, now time.Time) {
	if job := p.index.Job(task.Key.Job); job != nil && !job.Spec.Attended {
		p.NoteRestoreProgress(task.Key, task.State == api.Complete, now)
	}
}

// NoteRestoreProgress tracks the restore of a task's volumes from a backup. It is called when the task runs or succeeds.
// For a task with an attached client, the caller must not wait for the result to be recorded, because orch run --rm
// removes the job first.
func (p *Planner) NoteRestoreProgress(key record.SlotKey, succeeded bool, now time.Time) {
	job := p.index.Job(key.Job)
	task := p.index.Slot(key)
	if job == nil || task == nil || len(job.Spec.Volumes) == 0 {
		return
	}

	spec := job.SpecOfTask(task)
	for _, name := range spec.BindingVolumes(key.Slot) {
		volume := p.OwnRecord(name)
		if !volume.Exists() {
			continue
		}
		progress, changed := nextRestoreProgress(volume, job, spec, succeeded)
		if !changed {
			continue
		}

		next := *volume
		next.Filling = progress
		next.Stamp = p.writer.NextStamp(volume.Stamp)
		p.host.Put(next.Record, now)
	}
}

// nextRestoreProgress tracks the restore of a volume from a backup. It is called when a task that mounts the volume
// starts or succeeds. It returns the new progress, and whether that has changed.
func nextRestoreProgress(volume *record.Volume, job *record.Job, spec *api.Job, succeeded bool) (record.Filling, bool) {
	progress := volume.Filling

	// A job that was waiting for the restore has started, so the volume may be empty from now on.
	if slices.Contains(progress.WaitingJobs, job.Spec.Name) {
		return record.Filling{}, true
	}
	if job.Removed || !policy.IsRestoreJob(job, volume) {
		return progress, false // not a restore job
	}

	// A restore has begun.
	if !succeeded && progress.FillerJob == "" {
		progress.FillerJob = job.Spec.Name
		progress.FillerHash = commandHash(spec)
		return progress, true
	}

	if !succeeded {
		return progress, false
	}

	// The restore, or a retry of the same command, has succeeded.
	sameRestore := progress.FillerJob == job.Spec.Name || progress.FillerHash == commandHash(spec)
	if sameRestore {
		progress.FillerJob = ""
		progress.FillerHash = ""
		return progress, true
	}
	return progress, false
}

// commandHash returns a hash of the job's image and command, for [record.Filling.FillerHash]. It identifies retries of the same restore.
func commandHash(spec *api.Job) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", spec.Image, spec.Entrypoint, spec.Command))
	return hex.EncodeToString(sum[:8])
}

// slotsTiedTo returns the tasks that must run on the node that has the named volume.
func (p *Planner) slotsTiedTo(name string) (slots []record.SlotKey) {
	for _, jobName := range p.index.JobsMounting(name) {
		job := p.index.Job(jobName)
		if job.Lifecycle().Global {
			continue
		}

		for i := range job.Spec.Replicas {
			if slices.Contains(job.Spec.BindingVolumes(i), name) {
				slots = append(slots, job.Slot(i))
			}
		}
	}
	return slots
}

// checkVolumesStayTogether returns an error if creating the named volume here would split a task's volumes across
// nodes. That is the case if another member has already created an empty replacement for one of the task's volumes.
func (p *Planner) checkVolumesStayTogether(name string) error {
	for _, key := range p.slotsTiedTo(name) {
		job := p.index.Job(key.Job)
		for _, sibling := range job.Spec.BindingVolumes(key.Slot) {
			primary := p.primaryOf(sibling)
			if p.isEmptyReplacementElsewhere(primary) {
				return reason.New(reason.OtherVolumeElsewhere, key, sibling, primary.NodeName, name).Err()
			}
		}
	}
	return nil
}

// isEmptyReplacementElsewhere reports whether the primary, which may be nil, was created empty on another member's engine.
func (p *Planner) isEmptyReplacementElsewhere(primary *record.Volume) bool {
	if primary == nil || !primary.AdoptedEmpty || p.isLocal(primary) {
		return false
	}
	member := p.index.Members[primary.Node]
	return member != nil && !member.Removed
}

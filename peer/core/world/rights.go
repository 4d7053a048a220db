package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/rights"
)

// Rights returns the facts about the cluster that package rights needs to decide what a token may do.
func (w *World) Rights() *rights.Cluster { return w.Index.Rights() }

// CheckExec checks whether the token may run a command inside a task. The epoch selects which of the task's containers is
// meant. It returns a Forbidden error if not, or JobNotFound if the task does not exist.
func (w *World) CheckExec(token api.Token, key record.SlotKey, epoch uint64) error {
	job := w.Index.Job(key.Job)
	task := w.Index.Slot(key)
	if job == nil || task == nil {
		return JobNotFound(key.Job)
	}

	// The task may run an older version of the job, so look up that version by its template hash.
	hashes := templateHashesAt(task, epoch)
	versions := w.Index.VersionsWithHashes(job, key.Incarnation, hashes)
	if len(hashes) == 0 {
		versions.HasUnknownVersion = true
	}
	return w.Rights().CheckExec(token, job.Spec, versions)
}

// CheckMove returns a Forbidden error unless the token may move the task, and all tasks and volumes that have to follow it.
func (w *World) CheckMove(token api.Token, key record.SlotKey) error {
	if token.Role == api.AdminRole {
		return nil
	}

	group := w.VolumeGroupOf(key)
	var jobs []string
	for _, slot := range group.Slots {
		jobs = append(jobs, slot.Job)
	}

	isMoved := func(shared SharedSet) bool { return slices.Contains(group.Slots, shared.Owner) }
	for _, job := range w.CurrentJobs() {
		if slices.ContainsFunc(w.SharedAnonymous(job, job.Slot(0)), isMoved) {
			jobs = append(jobs, job.Spec.Name)
		}
	}
	return w.Rights().CheckMove(token, jobs, group.Volumes)
}

// templateHashesAt returns the template hashes of the slot's instances that have the given epoch.
func templateHashesAt(task *record.Assignment, epoch uint64) []string {
	var hashes []string
	if task.Epoch() == epoch || task.RunEpoch() == epoch {
		hashes = append(hashes, task.Hash)
	}
	if task.OldInstance != nil && task.OldInstance.Epoch == epoch {
		hashes = append(hashes, task.OldInstance.Hash)
	}
	return hashes
}

// UnknownVolumes lists the named volumes in the spec that have no record in the table and that no job mounts. It checks
// only the first 16 slots.
func (w *World) UnknownVolumes(spec api.Job) []string {
	const maxSlots = 16 // the node that starts a task checks its volumes again
	slotCount := max(spec.MaxTasks(), 1)

	// A volume's name can depend on the task's index (slot), so each slot may have different volumes.
	var unknown []string
	for slot := range min(slotCount, maxSlots) {
		for _, mount := range spec.NamedVolumes(slot) {
			name := mount.Source
			if slices.Contains(unknown, name) {
				continue
			}
			if w.Index.KnowsVolume(name) || len(w.Index.JobsMounting(name)) > 0 {
				continue
			}
			unknown = append(unknown, name)
		}
	}
	return unknown
}

package policy

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A user can replace a missing volume with an empty one, and then run a job that fills it from a backup. The jobs that use the volume wait
// until that job succeeds. The presence of files is not enough, because a failed restore leaves files too. See [record.Filling].

// whyHalfFilled returns a reason if the slot must wait because the job that restores the volume from a backup has not succeeded yet.
// Otherwise it returns nil.
func (g gate) whyHalfFilled(j *record.Job, k record.SlotKey, v *record.Volume) *reason.Reason {
	if len(v.FillFor) == 0 {
		return nil
	}

	// FillFor lists the jobs that mounted the volume when it was replaced with an empty one.
	cameLater := !slices.Contains(v.FillFor, k.Job)
	switch {
	case cameLater && g.facts.WasPlaced(j): // the job is already using the volume
		return nil
	case Fills(j, v): // the job may be retrying a failed restore
		return g.whyBeingFilled(j, v)
	case cameLater && j.Lifecycle().HasOneRun(): // a one-off job that only reads the volume
		return nil
	}

	abandoned := v.Filler != ""
	for _, name := range g.index.JobsMounting(v.Key.Name) {
		filler := g.index.Jobs[name]
		switch {
		case !Fills(filler, v): // not a restore job
		case !g.hasSucceeded(filler):
			return reason.New(reason.AwaitsFillJob, name, v.Key.Name)
		case name == v.Filler:
			abandoned = false
		}
	}

	// The job that began to fill the volume has not succeeded, so the files may be half of a backup.
	if abandoned {
		return reason.New(reason.HalfFilled, v.Key.Name, v.Filler, k, v.NodeName)
	}
	return nil
}

// whyBeingFilled returns a reason if a job other than the given one is currently restoring the volume from a backup, or nil.
func (g gate) whyBeingFilled(j *record.Job, v *record.Volume) *reason.Reason {
	for _, k := range g.index.SlotsMounting(v.Key.Name) {
		if a := g.slotRecord(k); k.Job != j.Spec.Name && a != nil && a.State.Live() && Fills(g.index.Jobs[k.Job], v) {
			return reason.New(reason.BeingFilled, k.Job, v.Key.Name)
		}
	}
	return nil
}

// Fills reports whether the job counts as restoring the volume from a backup: it runs once, and writes to a volume that other jobs are
// waiting to have filled.
func Fills(j *record.Job, v *record.Volume) bool {
	forOthers := len(v.FillFor) > 0 && !slices.Contains(v.FillFor, j.Spec.Name)
	return j.Lifecycle().HasOneRun() && forOthers && api.Job{Volumes: j.Spec.WrittenVolumes()}.Mounts(v.Key.Name)
}

// hasSucceeded reports whether all tasks of a batch job have completed.
func (g gate) hasSucceeded(j *record.Job) bool {
	for i := range j.Spec.Replicas {
		if a := g.slotRecord(j.Slot(i)); a == nil || a.State != api.Complete {
			return false
		}
	}
	return true
}

package policy

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A volume that was taken empty, in place of an awaited or lost one, is filled from a backup. Its jobs wait until that has succeeded:
// a restore that has failed leaves files too. See [record.Filling].

// whyHalfFilled says that slot k of j waits for a job that fills the volume v and has not succeeded, or returns nil.
func (g gate) whyHalfFilled(j *record.Job, k record.SlotKey, v *record.Volume) *reason.Reason {
	if len(v.FillFor) == 0 {
		return nil
	}

	cameLater := !slices.Contains(v.FillFor, k.Job)
	switch {
	case cameLater && g.facts.WasPlaced(j): // it has begun to use the volume before
		return nil
	case Fills(j, v): // it may be the next try of a job that has failed
		return g.whyBeingFilled(j, v)
	case cameLater && j.Lifecycle().HasOneRun(): // it only looks into the volume
		return nil
	}

	abandoned := v.Filler != ""
	for _, name := range g.index.JobsMounting(v.Key.Name) {
		filler := g.index.Jobs[name]
		switch {
		case !Fills(filler, v):
		case !g.hasSucceeded(filler):
			return reason.New(reason.StillFilled, name, v.Key.Name)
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

// whyBeingFilled says that a job other than j has a task that fills the volume v now, or returns nil.
func (g gate) whyBeingFilled(j *record.Job, v *record.Volume) *reason.Reason {
	for _, k := range g.index.SlotsMounting(v.Key.Name) {
		if a := g.slotRecord(k); k.Job != j.Spec.Name && a != nil && a.State.Live() && Fills(g.index.Jobs[k.Job], v) {
			return reason.New(reason.BeingFilled, k.Job, v.Key.Name)
		}
	}
	return nil
}

// Fills reports whether j is a job that fills the volume v for others.
func Fills(j *record.Job, v *record.Volume) bool {
	forOthers := len(v.FillFor) > 0 && !slices.Contains(v.FillFor, j.Spec.Name)
	return j.Lifecycle().HasOneRun() && forOthers && api.Job{Volumes: j.Spec.WrittenVolumes()}.Mounts(v.Key.Name)
}

// hasSucceeded reports whether all tasks of the batch job j are complete.
func (g gate) hasSucceeded(j *record.Job) bool {
	for i := range j.Spec.Replicas {
		if a := g.slotRecord(j.Slot(i)); a == nil || a.State != api.Complete {
			return false
		}
	}
	return true
}

package volumes

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A volume that was taken empty, in place of an awaited or lost one, is filled from a backup. Its jobs wait until that has succeeded:
// a restore that has failed leaves files too.

// ToBeFilled lists the volumes of this node that were taken empty, and must have data before the slots in a call for bids start.
func (m *Manager) ToBeFilled(call bidding.Call) (names []string) {
	for _, i := range call.Slots {
		for _, name := range call.Job.BindingVolumes(i) {
			if v := m.OwnRecord(name); v.Exists() && slices.Contains(v.FillFor, call.Job.Name) && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// WhyStillFilled says that a slot in a call for bids waits for the filling of one of its volumes, or returns nil.
func (m *Manager) WhyStillFilled(call bidding.Call) *reason.Reason {
	for _, i := range call.Slots {
		for _, name := range call.Job.BindingVolumes(i) {
			if why := whyHalfFilled(m.index, m.OwnRecord(name), record.SlotKey{Job: call.Job.Name, Slot: i}); why != nil {
				return why
			}
		}
	}
	return nil
}

// RefuseHalfFilled returns an error for a user's move of slot k while that waits for the filling of a volume. The move would end the wait.
func RefuseHalfFilled(w *world.World, k record.SlotKey) error {
	j := w.Job(k.Job)
	if j == nil {
		return nil
	}
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if why := whyHalfFilled(w.Index, w.PrimaryOf(name), k); why != nil {
			return api.Errorf(api.NotMovable, "%s %s", k, why)
		}
	}
	return nil
}

// whyHalfFilled says that slot k waits for a job that fills the volume v and has not succeeded, or returns nil. V may be nil.
func whyHalfFilled(x *index.Index, v *record.Volume, k record.SlotKey) *reason.Reason {
	if !v.Exists() || !slices.Contains(v.FillFor, k.Job) {
		return nil
	}
	jobs := x.JobsMounting(v.Key.Name)
	for _, job := range jobs {
		if j := x.Jobs[job]; fills(j, v) && !isComplete(x, j) {
			return reason.New(reason.StillFilled, job, v.Key.Name)
		}
	}
	if v.Filler != "" && !slices.Contains(jobs, v.Filler) {
		return reason.New(reason.HalfFilled, v.Key.Name, v.Filler, k, v.NodeName)
	}
	return nil
}

// fills reports whether j is a job that fills the volume v for others.
func fills(j *record.Job, v *record.Volume) bool {
	runsOnce := j.Lifecycle().Batch && !j.Lifecycle().Scheduled
	forOthers := len(v.FillFor) > 0 && !slices.Contains(v.FillFor, j.Spec.Name)
	return runsOnce && forOthers && api.Job{Volumes: j.Spec.WrittenVolumes()}.Mounts(v.Key.Name)
}

// isComplete reports whether all tasks of the batch job j have succeeded.
func isComplete(x *index.Index, j *record.Job) bool {
	for i := range j.Spec.Replicas {
		if a := x.Slot(j.Slot(i)); a == nil || a.State != api.Complete {
			return false
		}
	}
	return true
}

// noteFilled updates the [record.Filling] of the volumes with which the attempt a has run.
func (m *Manager) noteFilled(a *record.Assignment, now time.Time) {
	j := m.index.Jobs[a.Key.Job]
	if j == nil || len(j.Spec.Volumes) == 0 {
		return
	}
	filler := a.Key.Job
	if a.State == api.Complete {
		filler = ""
	}
	for _, name := range j.SpecFor(a).BindingVolumes(a.Key.Slot) {
		v := m.OwnRecord(name)
		if !v.Exists() {
			continue
		}
		next := *v
		switch {
		case slices.Contains(v.FillFor, a.Key.Job): // from now on its tasks may empty it
			next.Filling = record.Filling{}
		case j.Spec.Attended: // orch run --rm removes its job before the table says how it has ended; the user sees that
			continue
		case !j.Removed && fills(j, v) && v.Filler != filler:
			next.Filler = filler
		default:
			continue
		}
		next.Stamp = m.writer.Next(v.Stamp)
		m.host.Put(next.Record, now)
	}
}

// slotsMounting returns the slots that the named volume binds to its node.
func (m *Manager) slotsMounting(name string) (slots []record.SlotKey) {
	for _, job := range m.index.JobsMounting(name) {
		j := m.index.Jobs[job]
		for i := range j.Spec.Replicas {
			if !j.Lifecycle().Global && slices.Contains(j.Spec.BindingVolumes(i), name) {
				slots = append(slots, j.Slot(i))
			}
		}
	}
	return slots
}

// refuseApart returns an error if a task needs the named volume together with one that another node has taken empty.
func (m *Manager) refuseApart(name string) error {
	for _, k := range m.slotsMounting(name) {
		for _, other := range m.index.Jobs[k.Job].Spec.BindingVolumes(k.Slot) {
			v := record.PrimaryOf(m.index.Volumes[other])
			if v == nil || !v.TakenEmpty || v.Key.Engine == m.engine {
				continue
			}
			if member := m.index.Members[v.Node]; member != nil && !member.Removed {
				return reason.New(reason.FilledApart, k, other, v.NodeName, name).Err()
			}
		}
	}
	return nil
}

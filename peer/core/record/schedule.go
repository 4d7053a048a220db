package record

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// Timer is what the record of a job with a schedule has beside its specification. Other jobs have the zero value.
type Timer struct {
	Waits   bool         `json:"waits,omitempty"`  // the first run has yet to come
	Set     time.Time    `json:"set,omitzero"`     // when the schedule was changed, if this life had begun by then
	Skipped time.Time    `json:"skipped,omitzero"` // the last run that was left out, since this one still went on
	Follows gossip.Stamp `json:"follows,omitzero"` // the last version that a user wrote, if a coordinator wrote this one

	// Last is when the last run was due, or when the time of that was found to be in the future. The next run follows this time.
	// It is zero if the life, Set and Skipped lead to the same next run, as they do unless a clock was wrong. Earlier releases
	// do not know the field, and do not change a job that has it.
	Last time.Time `json:"last,omitzero"`
}

// HasRun reports whether a run that seems to have been missed was made, before a clock that was behind reset the timer.
func (j *Job) HasRun(due, now time.Time) bool {
	life, missed := time.UnixMilli(j.Incarnation()), due.After(j.Due) || now.Sub(due) > clockSpread
	return missed && !life.Before(due) && !life.After(now)
}

// SetDue works out when the next run is due. That only depends on the record.
func (j *Job) SetDue(zones Zones) (err error) {
	if j.Due = (time.Time{}); !j.Lifecycle().Scheduled || j.Removed {
		return nil
	}
	if j.Schedule, err = ParseSchedule(j.Spec, zones); err != nil {
		return err
	}
	j.Due = j.Schedule.Next(j.LastRun())
	return nil
}

// LastRun returns the time that the next run follows.
func (j *Job) LastRun() time.Time {
	if !j.Timer.Last.IsZero() {
		return j.Timer.Last
	}
	return slices.MaxFunc([]time.Time{time.UnixMilli(j.Incarnation()), j.Timer.Set, j.Timer.Skipped}, time.Time.Compare)
}

// RunAt returns the time for which the present run of a job with a schedule was due, in the version that begins it.
func (j *Job) RunAt() time.Time { return j.LastRun().UTC() }

// KeepsRun reports whether a job of that specification can get another one while it runs. What runs goes on as it is,
// and the next run is as the new one says.
func (j *Job) KeepsRun(spec *api.Job) bool {
	old := &j.Spec
	return old.Type == spec.Type && old.Replicas == spec.Replicas && old.Once() == spec.Once() &&
		(LifecycleOf(spec).Scheduled || j.Lifecycle().Scheduled && !j.Timer.Waits)
}

// UserStamp returns the stamp of the last version that a user wrote: this one, or the one that it follows.
func (j *Job) UserStamp() gossip.Stamp {
	if j.Timer.Follows != (gossip.Stamp{}) {
		return j.Timer.Follows
	}
	return j.Stamp
}

// Overrules reports whether j is a run that was made without knowing of old, a later write of a user.
func (j *Job) Overrules(old *Job) bool {
	return old != nil && j.Timer.Follows != (gossip.Stamp{}) && old.UserStamp().Compare(j.Timer.Follows) > 0
}

package record

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// Timer is the state of a job's cron schedule. Jobs without a schedule have the zero value.
//
// Each run is a new incarnation of the job, whose number is the time at which the run was due. So two coordinators that do not
// see each other make the same run. A new incarnation wins over every write to the one before it, also over a concurrent write of
// a user. So each run says which write of a user it follows, and a node that knows a later one repeats that on top of the run.
type Timer struct {
	Waits   bool         `json:"waits,omitempty"`  // the first run has yet to come
	Set     time.Time    `json:"set,omitzero"`     // when the schedule was last changed, if that was during this incarnation
	Skipped time.Time    `json:"skipped,omitzero"` // when the last run was due that was skipped, since this run still went on
	Follows gossip.Stamp `json:"follows,omitzero"` // the stamp of the last version by a user, if a coordinator wrote this one

	// Last is the time that the next run follows: when the last run was due, or when a node found that time to be in the future.
	// It is needed after a run by a clock that was ahead, since incarnations cannot go back. It is zero if the incarnation, Set
	// and Skipped lead to the same next run. Earlier releases do not know the field, and do not change a job that has it.
	Last time.Time `json:"last,omitzero"`
}

// SetDue parses the job's schedule into j.Schedule, and sets j.Due to the time of the next run, or to zero if the job is removed
// or has no schedule. The result depends only on the record, not on a clock.
func (j *Job) SetDue(zones Zones) (err error) {
	j.Due = time.Time{}
	if !j.Lifecycle().Scheduled || j.Removed {
		return nil
	}
	j.Schedule, err = ParseSchedule(j.Spec, zones)
	if err != nil {
		return err
	}
	j.Due = j.Schedule.Next(j.LastRun())
	return nil
}

// LastRun returns the time from which the job's next scheduled run is computed: normally when the last run was due or skipped, or
// when the schedule was set.
func (j *Job) LastRun() time.Time {
	if !j.Timer.Last.IsZero() {
		return j.Timer.Last
	}
	return slices.MaxFunc([]time.Time{time.UnixMilli(j.Incarnation()), j.Timer.Set, j.Timer.Skipped}, time.Time.Compare)
}

// RunAt returns the time for which the current run of a scheduled job was due. It is valid only in the version that begins the
// run.
func (j *Job) RunAt() time.Time { return j.LastRun().UTC() }

// HasRun reports whether the scheduled run that was due at that time only seems to have been missed: the current incarnation
// began between due and now, and then a node whose clock was behind reset the timer.
func (j *Job) HasRun(due, now time.Time) bool {
	began := time.UnixMilli(j.Incarnation())
	missed := due.After(j.Due) || now.Sub(due) > clockSpread
	return missed && !began.Before(due) && !began.After(now)
}

// KeepsRun reports whether a batch job can change to spec within its current incarnation, so that the current run goes on. That is so if
// only its priority changes, or if it has or gets a schedule: then the next run uses spec.
func (j *Job) KeepsRun(spec *api.Job) bool {
	old := &j.Spec
	if old.Priority != spec.Priority && old.ChangesOnlyPriority(*spec) {
		return true
	}

	sameTasks := old.Type == spec.Type && old.Replicas == spec.Replicas && old.Once() == spec.Once()
	hasRun := j.Lifecycle().Scheduled && !j.Timer.Waits
	return sameTasks && (LifecycleOf(spec).Scheduled || hasRun)
}

// UserStamp returns the stamp of the last version of the job that a user wrote: this version's or, if the schedule caused this
// one, that of the version it follows.
func (j *Job) UserStamp() gossip.Stamp {
	if j.Timer.Follows != (gossip.Stamp{}) {
		return j.Timer.Follows
	}
	return j.Stamp
}

// Overrules reports whether j is a scheduled run that was made without knowing of a user's later write, which old has. That write
// then has to be repeated on top of j.
func (j *Job) Overrules(old *Job) bool {
	return old != nil && j.Timer.Follows != (gossip.Stamp{}) && old.UserStamp().Compare(j.Timer.Follows) > 0
}

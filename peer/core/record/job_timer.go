package record

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// Timer is the state of a job's cron schedule. Jobs without a schedule have the zero value.
//
// Each run is a new incarnation of the job, numbered by the time at which the run was due. Two partitioned coordinators therefore create
// the same run. A new incarnation wins over every write to the previous one, including a user's concurrent write. To avoid losing that
// write, each run records the user write it is based on, and a node that knows a later one reapplies it on top of the run.
type Timer struct {
	AwaitsFirstRun bool         `json:"waits,omitempty"`  // the first run has yet to come
	ChangedAt      time.Time    `json:"set,omitzero"`     // when the schedule was last changed, if that was during this incarnation
	LastSkipped    time.Time    `json:"skipped,omitzero"` // the due time of the last run skipped because this one was still running
	BasedOn        gossip.Stamp `json:"follows,omitzero"` // the stamp of the last version by a user, if a coordinator wrote this one

	// LastRunOverride replaces the time from which the next run is computed. It is the last run's due time, or the time at which a node
	// found that due time to be in the future. It is needed after a fast clock has started a run, because incarnation numbers cannot
	// decrease.
	//
	// If it is zero, the incarnation, ChangedAt and LastSkipped give that time.
	LastRunOverride time.Time `json:"last,omitzero"`
}

// ComputeNextRun parses the job's schedule into j.Schedule, and sets j.NextRunAt to the time of the next run, or to zero if the job is
// removed or has no schedule. The result depends only on the record, not on a clock.
func (j *Job) ComputeNextRun(zones Zones) (err error) {
	j.NextRunAt = time.Time{}
	if !j.Lifecycle().Scheduled || j.Removed {
		return nil
	}
	j.Schedule, err = ParseSchedule(j.Spec, zones)
	if err != nil {
		return err
	}
	j.NextRunAt = j.Schedule.Next(j.LastRun())
	return nil
}

// LastRun returns the time from which the job's next scheduled run is computed: normally when the last run was due or skipped, or
// when the schedule was set.
func (j *Job) LastRun() time.Time {
	if !j.Timer.LastRunOverride.IsZero() {
		return j.Timer.LastRunOverride
	}
	return slices.MaxFunc([]time.Time{time.UnixMilli(j.Incarnation()), j.Timer.ChangedAt, j.Timer.LastSkipped}, time.Time.Compare)
}

// RunAt returns the time for which the current run of a scheduled job was due. It is valid only in the version that begins the
// run.
func (j *Job) RunAt() time.Time { return j.LastRun().UTC() }

// HasRun reports whether a scheduled run that looks missed has in fact taken place, because the current incarnation began between its due
// time and now. This happens when a node with a slow clock resets the timer after the run.
func (j *Job) HasRun(due, now time.Time) bool {
	began := time.UnixMilli(j.Incarnation())
	missed := due.After(j.NextRunAt) || now.Sub(due) > clockSpread
	return missed && !began.Before(due) && !began.After(now)
}

// KeepsRun reports whether a batch job can take a new spec without interrupting its current run.
func (j *Job) KeepsRun(spec *api.Job) bool {
	old := &j.Spec
	if old.Type != spec.Type {
		return false
	}

	// A spec with a schedule applies from the next run, but additional tasks would start at once.
	sameTasks := old.Replicas == spec.Replicas
	if LifecycleOf(spec).Scheduled {
		return sameTasks
	}

	// A job that loses its schedule keeps a run that has already begun.
	if j.Timer.AwaitsFirstRun {
		return false
	}
	return j.Lifecycle().Scheduled && sameTasks || old.SameWork(*spec)
}

// writtenBySchedule reports whether a coordinator wrote this version for the job's schedule.
func (j *Job) writtenBySchedule() bool { return j.Timer.BasedOn != (gossip.Stamp{}) }

// UserStamp returns the stamp of the last user write to the job. For a version written by the schedule, that is the stamp of the version
// it is based on. For any other version, it is the version's own stamp.
func (j *Job) UserStamp() gossip.Stamp {
	if j.writtenBySchedule() {
		return j.Timer.BasedOn
	}
	return j.Stamp
}

// MissedUserWrite reports whether this version was written by the schedule without knowledge of a user write contained in the old
// version. That write must then be reapplied on top of this version.
func (j *Job) MissedUserWrite(old *Job) bool {
	if old == nil || !j.writtenBySchedule() {
		return false
	}
	return old.UserStamp().Compare(j.UserStamp()) > 0 && !j.Outranks(old)
}

package api

import (
	"cmp"
	"fmt"
	"time"
)

// This file has the methods about the progress of a batch job, and about the change that keeps its run.

// InProgress reports whether the job is a batch job that is degraded only because some of its tasks wait for their turn, or are starting.
func (j Job) InProgress() bool {
	s := j.Status
	return j.Type == BatchJob && s != nil && s.State == JobDegraded && s.Failed == 0 && s.Running+s.Pending > s.Waiting
}

// Progress returns how far a batch job is, such as "40 complete, 58 waiting". It returns "" for other jobs, and for one that has not
// begun or has finished.
func (s Status) Progress() string {
	if s.Complete == s.Wanted || s.Complete == 0 && (s.Waiting == 0 || s.Waiting == s.Wanted) {
		return ""
	}
	return fmt.Sprintf("%d complete, %d waiting", s.Complete, s.Waiting)
}

// ChangesOnlyPriority reports whether the specification of next differs from that of j in nothing but its priority. Unlike other changes,
// that does not start a batch job over.
func (j Job) ChangesOnlyPriority(next Job) bool {
	next.Priority = j.Priority
	return len(j.Differs(next)) == 0
}

// validateSchedule checks whether the job can have a schedule. The node that takes the job reads the schedule itself.
func (j Job) validateSchedule(bad *fieldErrors) {
	switch {
	case j.Schedule == "" && j.TimeZone != "":
		bad.add("time_zone", "requires a schedule")
	case j.Schedule == "":
	case j.Type != BatchJob:
		bad.add("type", "only a batch job can have a schedule")
	case j.Attended:
		bad.add("schedule", "a job attached to your terminal cannot have a schedule")
	}
}

func (j Job) validateTimeLimit(bad *fieldErrors) {
	switch {
	case j.TimeLimit == 0:
	case j.Type != BatchJob:
		bad.add("time_limit", "only a batch job can have a time limit")
	default:
		checkRange(bad, "time_limit", time.Duration(j.TimeLimit), time.Second, 365*day)
	}
}

// keepTimeLimit gives j the time limit of old, if j has none and is a batch job.
func keepTimeLimit(j *Job, old Job) {
	if j.Type == BatchJob {
		j.TimeLimit = cmp.Or(j.TimeLimit, old.TimeLimit)
	}
}

// keepSchedule gives j the schedule and the time zone of old, if j has no schedule and is of the same type.
func keepSchedule(j *Job, old Job) {
	if old.Schedule != "" && j.Schedule == "" && j.Type == old.Type {
		j.Schedule, j.TimeZone = old.Schedule, old.TimeZone
	}
}

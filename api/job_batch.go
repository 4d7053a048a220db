package api

import (
	"fmt"
	"slices"
	"time"
)

// This file covers batch jobs: their progress, schedule and limits, and which changes keep the current run.

// InProgress reports whether j is a batch job that is degraded only because some of its tasks are queued or starting.
func (j Job) InProgress() bool {
	s := j.Status
	return j.Type == BatchJob && s != nil && s.State == JobDegraded && s.Failed == 0 && s.Running+s.Pending > s.Waiting
}

// Progress summarizes the progress of a batch job, such as "40 complete, 58 waiting". It returns "" for other job types, and for a batch
// job that has not started or has finished.
func (s Status) Progress() string {
	if s.Complete == s.Wanted || s.Complete == 0 && (s.Waiting == 0 || s.Waiting == s.Wanted) {
		return ""
	}
	return fmt.Sprintf("%d complete, %d waiting", s.Complete, s.Waiting)
}

// ChangesOnlyScheduling reports whether next differs from j, but runs the same work. Such a change does not repeat completed tasks.
func (j Job) ChangesOnlyScheduling(next Job) bool {
	return len(j.Differs(next)) > 0 && j.SameWork(next)
}

// LabelRun is the label whose change runs a batch job again.
const LabelRun = "orch.run"

// SameWork reports whether the tasks of j and next run the same program on the same input. It ignores how many tasks run, where and when,
// their resources, whether their secrets are writable, and how they are labeled, monitored, stopped and retried.
func (j Job) SameWork(next Job) bool {
	// A failed lookup or another pull policy leaves a job without a digest, which does not show that the image has changed.
	if j.Digest == "" && next.Pull != "always" || next.Digest == "" {
		next.Digest = j.Digest
	}
	return j.Labels[LabelRun] == next.Labels[LabelRun] && j.workHash() == next.workHash()
}

// workHash is [Job.TemplateHash] without the fields that [Job.SameWork] ignores.
func (j Job) workHash() string {
	j.Resources, j.Limits = Resources{}, Resources{}
	j.ShmSize, j.PidsLimit, j.Ulimits = 0, 0, nil
	j.ContainerLabels = nil
	j.Logging, j.Healthcheck = Logging{}, Healthcheck{}
	j.StopSignal, j.StopTimeout = "", 0
	j.Pull = ""

	j.Secrets = slices.Clone(j.Secrets)
	for i := range j.Secrets {
		j.Secrets[i].Writable = false
	}
	return j.TemplateHash(0)
}

// validateSchedule checks whether the job can have a schedule. The cron expression is parsed by the node that receives the job.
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

const (
	// UnlimitedAttempts is the [Job.MaxAttempts] of a job whose tasks are retried until they succeed.
	UnlimitedAttempts = -1
	// MaxRestartCount is the highest [Job.MaxRestarts].
	MaxRestartCount = 1000

	maxAttempts     = 1000 // the highest [Job.MaxAttempts]
	defaultAttempts = 3    // for a batch job without a schedule
)

// AttemptLimit returns how many times a task may fail before it is no longer retried, with the defaults applied. 0 means unlimited.
func (j Job) AttemptLimit() int {
	switch {
	case j.Once():
		return 1
	case j.MaxAttempts != 0:
		return max(j.MaxAttempts, 0)
	case j.MaxRestarts > 0:
		return j.MaxRestarts + 1
	case j.Type != BatchJob:
		return 0
	case j.Schedule != "":
		return 1
	}
	return defaultAttempts
}

// normalizeRetries clears the limits that have no effect on j.
func normalizeRetries(j *Job) {
	if j.Type != BatchJob && j.MaxAttempts == UnlimitedAttempts {
		j.MaxAttempts = 0
	}
	if j.Restart.Policy == "no" {
		j.MaxRestarts = 0
	}
}

func (j Job) validateMaxAttempts(bad *fieldErrors) {
	switch {
	case j.MaxAttempts == 0, j.MaxAttempts == UnlimitedAttempts:
	case j.MaxAttempts < 0 || j.MaxAttempts > maxAttempts:
		bad.add("max_attempts", "must be from 1 to %d, or -1 for no limit", maxAttempts)
	case j.Type != BatchJob:
		bad.add("max_attempts", "only a batch job can have a limit on attempts")
	case j.Once() && j.MaxAttempts > 1:
		bad.add("max_attempts", "the restart policy \"no\" allows only one attempt: use \"on-failure\"")
	}
}

package alerts

import (
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Alert messages about jobs contain only names, states and times. They omit the reasons stored in records, which may quote the output of a
// task or its health check. The suggested command shows those reasons.

// jobAndDataAlerts returns the alerts about jobs and volumes, together with the alerts of the given events. The result is unordered.
func jobAndDataAlerts(in Input, events []Event) []api.Alert {
	w := in.World
	out := slices.Concat(
		replicationAlerts(in),
		stuckDataAlerts(in),
		imageAlerts(in),
		uncopiedImageAlerts(in),
		serviceAlerts(in),
		overlapAlerts(in),
		preStartAlerts(w),
		apartAlerts(w),
		uncopiedAlerts(in),
		autoscaleAlerts(in),
	)
	for _, event := range events {
		out = append(out, event.Alert)
	}

	queue := &batchQueue{w: w}
	for _, job := range in.jobs() {
		if !isActive(job) {
			continue
		}

		taskAlerts := jobTaskAlerts(in, job, queue)
		out = append(out, taskAlerts...)
		out = append(out, secondWriterAlerts(w, job)...)

		// Report a stalled update, a misplaced task or a slow run only if no task alert already explains it.
		if len(taskAlerts) == 0 {
			out = append(out, stalledUpdateAlerts(w, job)...)
			out = append(out, misplacedAlerts(w, job)...)
			out = append(out, slowRunAlerts(w, job)...)
		}
		out = append(out, preemptionAlerts(w, job)...)
		out = append(out, canaryAlerts(w, job)...)
		out = append(out, staleImageAlerts(w, job)...)
	}
	return out
}

// isActive reports whether the job should run tasks, either now or on its schedule.
func isActive(job *record.Job) bool {
	if job.Removed || job.Stopped {
		return false
	}
	return job.Spec.Replicas > 0 || job.Lifecycle().Global
}

// activeJob returns the named job if it exists and should run tasks, or nil.
func activeJob(w *world.World, name string) *record.Job {
	job := w.Index.Job(name)
	if job == nil || !isActive(job) {
		return nil
	}
	return job
}

// jobOfIncarnation returns the named job, or nil if that incarnation has been removed or replaced.
func jobOfIncarnation(w *world.World, name string, incarnation int64) *record.Job {
	job := w.Job(name)
	if job == nil || job.Removed || job.Incarnation() != incarnation {
		return nil
	}
	return job
}

// newJobAlert builds an alert about the job. The command is a format string that takes the job's name.
func newJobAlert(kind api.AlertKind, job *record.Job, since time.Time, message *reason.Reason, command string) api.Alert {
	return jobAlertWithCommand(kind, job, since, message, fmt.Sprintf(command, job.Spec.Name))
}

// jobAlertWithCommand builds an alert about the job that suggests the command as given. A job has at most one alert of each kind.
func jobAlertWithCommand(kind api.AlertKind, job *record.Job, since time.Time, message *reason.Reason, command string) api.Alert {
	name := job.Spec.Name
	return api.Alert{
		ID:      ID(kind, name),
		Kind:    kind,
		About:   "job " + name,
		Job:     name,
		Project: job.Spec.Project(),
		Since:   since,
		Message: message.String(),
		Command: command,
	}
}

// earliest returns the earlier of two times. A zero soFar means that no time has been seen yet.
func earliest(soFar, t time.Time) time.Time {
	if soFar.IsZero() || t.Before(soFar) {
		return t
	}
	return soFar
}

// latest returns the latest of the times.
func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// timestamp formats a time for an alert message.
func timestamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

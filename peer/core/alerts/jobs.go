package alerts

import (
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Alert messages about jobs contain only names, states and times. They omit the reasons stored in records, which may quote the output of a
// task or its health check. The suggested command shows those reasons.

// jobAndDataAlerts returns the alerts about jobs and volumes, together with the alerts of the given events. The result is unordered.
func jobAndDataAlerts(in Input, events []Event) []api.Alert {
	out := slices.Concat(replicationAlerts(in), stuckDataAlerts(in), imageAlerts(in), serviceAlerts(in),
		overlapAlerts(in), preStartAlerts(in.World))
	out = append(out, uncopiedAlerts(in)...)
	for _, e := range events {
		out = append(out, e.Alert)
	}

	queue := &batchQueue{w: in.World}
	for _, j := range in.World.Index.Jobs {
		if isActive(j) {
			taskAlerts := jobTaskAlerts(in, j, queue)

			// Report a stalled update or a slow run only if no task alert already explains it.
			if len(taskAlerts) == 0 {
				taskAlerts = slices.Concat(stalledUpdateAlerts(in.World, j), slowRunAlerts(in.World, j))
			}
			out = append(out, taskAlerts...)
			out = append(out, preemptionAlerts(in.World, j)...)
			out = append(out, canaryAlerts(in.World, j)...)
		}
	}
	return out
}

// isActive reports whether the job should run tasks, either now or on its schedule.
func isActive(j *record.Job) bool {
	return !j.Removed && !j.Stopped && (j.Spec.Replicas > 0 || j.Lifecycle().Global)
}

// newJobAlert builds an alert about the job. The command is a format string that takes the job's name. A job has at most one alert of each
// kind.
func newJobAlert(kind api.AlertKind, j *record.Job, since time.Time, message *reason.Reason, command string) api.Alert {
	name := j.Spec.Name
	return api.Alert{
		ID: ID(kind, name), Kind: kind, About: "job " + name, Job: name, Project: j.Spec.Project(), Since: since,
		Message: message.String(), Command: fmt.Sprintf(command, name),
	}
}

// latest returns the latest of the times.
func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// timestamp formats a time for an alert message.
func timestamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

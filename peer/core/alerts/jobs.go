package alerts

import (
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// The sentences about jobs are made of names, states and times alone. The reasons in records are left to the commands that the alerts
// name, since they may quote what a task or its health check has written.

// aboutJobsAndData returns the alerts about jobs and data, and those of the events, in any order.
func aboutJobsAndData(in Input, events []Event) []api.Alert {
	out := slices.Concat(aboutCopies(in), aboutStuckData(in), aboutImages(in), aboutServices(in), aboutOverlaps(in), aboutPreStart(in.World))
	out = append(out, aboutUncopied(in)...)
	for _, e := range events {
		out = append(out, e.Alert)
	}

	queue := &batchQueue{w: in.World}
	for _, j := range in.World.Index.Jobs {
		if isActive(j) {
			ofTasks := aboutTasks(in, j, queue)
			if len(ofTasks) == 0 { // else they say why
				ofTasks = slices.Concat(aboutUpdate(in.World, j), aboutSlowRun(in.World, j))
			}
			out = append(out, ofTasks...)
			out = append(out, aboutPreemptions(in.World, j)...)
			out = append(out, aboutCanaries(in.World, j)...)
		}
	}
	return out
}

// isActive reports whether j is to run, now or by its schedule.
func isActive(j *record.Job) bool {
	return !j.Removed && !j.Stopped && (j.Spec.Replicas > 0 || j.Lifecycle().Global)
}

// ofJob returns an alert about j. A job has at most one of each kind.
func ofJob(kind api.AlertKind, j *record.Job, since time.Time, message *reason.Reason, command string) api.Alert {
	name := j.Spec.Name
	return api.Alert{
		ID: ID(kind, name), Kind: kind, About: "job " + name, Job: name, Project: j.Spec.Project(), Since: since,
		Message: message.String(), Command: fmt.Sprintf(command, name),
	}
}

// latest returns the latest of the times.
func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// timestamp formats t for a sentence.
func timestamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

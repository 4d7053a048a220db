package jobview

import (
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// scheduleText returns the job's schedule with its time zone, such as "0 3 * * * Europe/Berlin", or "" if it has none.
func scheduleText(job api.Job) string { return strings.TrimSpace(job.Schedule + " " + job.TimeZone) }

// nextRun returns when a job with a schedule runs next, or the zero time if it has none or is stopped.
func nextRun(job api.Job) time.Time {
	if job.Status == nil || job.Status.NextRun == nil {
		return time.Time{}
	}
	return *job.Status.NextRun
}

// PrintNextRun prints to stderr when a job with a schedule runs next, in the schedule's time zone, or that the schedule is paused.
func PrintNextRun(env *console.Env, job api.Job) { reportNextRun(env.Report(), env.Now(), job) }

func reportNextRun(report output.Reporter, now time.Time, job api.Job) {
	next := nextRun(job)
	if next.IsZero() {
		report.Notef("%s is stopped, and its schedule is paused. To run it now and resume the schedule: orch restart %s",
			job.Name, job.Name)
		return
	}
	if zone, err := time.LoadLocation(job.TimeZone); err == nil {
		next = next.In(zone)
	}
	report.Notef("%s runs next at %s, %s", job.Name, next.Format("2006-01-02 15:04 MST"), untilText(now, next))
}

// scheduledText returns the text that follows the status of a job in a table, such as ", next run in 3m (0 3 * * *)". It returns ""
// for a job without a schedule.
func scheduledText(now time.Time, job api.Job) string {
	next := nextRun(job)
	switch {
	case job.Schedule == "":
		return ""
	case next.IsZero():
		return fmt.Sprintf(", schedule paused (%s)", scheduleText(job))
	case !next.After(now) && job.Status.Reason != "":
		return fmt.Sprintf(", next run is late: %s (%s)", job.Status.Reason, scheduleText(job))
	default:
		return fmt.Sprintf(", next run %s (%s)", untilText(now, next), scheduleText(job))
	}
}

// untilText returns the time from now to t as "in 3m", or "now" if t is not in the future.
func untilText(now, t time.Time) string {
	if !t.After(now) {
		return "now"
	}
	return "in " + output.Span(t.Sub(now))
}

package progress

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// markMissingChecks gives each task that lacks the program of the job's own health check the health that Docker reports for it. The nodes
// treat such a task as one without a check, so that it serves.
func (s Status) markMissingChecks(now time.Time) {
	check := s.Job.Healthcheck
	if len(check.Test) == 0 {
		return // the check is the image's, or the node's
	}

	// An entrypoint may still install the program, so the check gets all of its retries.
	const defaultInterval, defaultRetries = api.Duration(30 * time.Second), 3
	allRetries := cmp.Or(check.Interval, defaultInterval) * api.Duration(cmp.Or(check.Retries, defaultRetries))
	timeout := time.Duration(check.StartPeriod + allRetries)

	for i, t := range s.Tasks {
		if !unchecked(t) || t.TemplateHash != s.Job.Template {
			continue
		}

		s.Tasks[i].Health = "starting"
		if t.StartedAt != nil && now.Sub(*t.StartedAt) >= timeout {
			s.Tasks[i].Health = "unhealthy"
		}
	}
}

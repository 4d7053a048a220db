package api_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestAttemptLimit(t *testing.T) {
	const nightly = "0 3 * * *"
	for name, tt := range map[string]struct {
		job  api.Job
		want int // 0 is unlimited
	}{
		"a service":                {api.Job{Type: api.ServiceJob}, 0},
		"a service with a limit":   {api.Job{Type: api.ServiceJob, MaxRestarts: 2}, 3},
		"a batch job":              {api.Job{Type: api.BatchJob}, 3},
		"a batch job with a limit": {api.Job{Type: api.BatchJob, MaxAttempts: 5}, 5},
		"no limit":                 {api.Job{Type: api.BatchJob, MaxAttempts: api.UnlimitedAttempts}, 0},
		"a schedule":               {api.Job{Type: api.BatchJob, Schedule: nightly}, 1},
		"a schedule with a limit":  {api.Job{Type: api.BatchJob, Schedule: nightly, MaxAttempts: 2}, 2},
		"at most once":             {api.Job{Type: api.BatchJob, Restart: api.Restart{Policy: "no"}}, 1},
	} {
		if got := tt.job.AttemptLimit(); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}

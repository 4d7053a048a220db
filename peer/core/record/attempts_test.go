package record_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestUseAttempt(t *testing.T) {
	began := time.Date(2050, 1, 1, 0, 0, 0, 0, time.UTC)
	batch := api.Job{Type: api.BatchJob, Replicas: 1}
	limited := api.Job{Type: api.BatchJob, Replicas: 1, MaxAttempts: 2, MaxRestarts: 5}
	unlimited := api.Job{Type: api.BatchJob, Replicas: 1, MaxAttempts: api.UnlimitedAttempts}
	scheduled := api.Job{Type: api.BatchJob, Replicas: 1, Schedule: "@daily"}
	service := api.Job{Type: api.ServiceJob, Replicas: 1}
	counted := api.Job{Type: api.ServiceJob, Replicas: 1, MaxRestarts: 3}

	const never = 0
	for name, tt := range map[string]struct {
		spec   api.Job
		starts bool // the program runs before it fails
		want   int  // the failure that is the last; they are a minute apart
	}{
		"batch":                          {batch, true, 3},
		"batch, does not start":          {batch, false, 11},
		"explicit limit":                 {limited, true, 2},
		"explicit limit, does not start": {limited, false, 2},
		"no limit":                       {unlimited, true, never},
		"no limit, does not start":       {unlimited, false, never},
		"scheduled":                      {scheduled, true, 1},
		"scheduled, does not start":      {scheduled, false, 11},
		"service":                        {service, true, never},
		"three restarts":                 {counted, true, 4},
		"three restarts, does not start": {counted, false, never},
	} {
		task := &record.Assignment{State: api.Failed}
		got := never
		for failure := 1; failure <= 20 && got == never; failure++ {
			start := began.Add(time.Duration(failure) * time.Minute)
			if tt.starts {
				task.StartedAt = start
			}
			task.UseAttempt(&record.Job{Spec: tt.spec}, start)
			if task.NoRestart {
				got = failure
			}
		}
		if got != tt.want {
			t.Errorf("%s: got failure %d as the last, want %d", name, got, tt.want)
		}
	}
}

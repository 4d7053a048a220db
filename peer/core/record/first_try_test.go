package record_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestNeverWorkedAfter(t *testing.T) {
	service := record.Job{Spec: api.Job{Type: api.ServiceJob, Labels: map[string]string{api.LabelProject: "shop"}}}
	batch, restored := service, service
	batch.Spec.Type = api.BatchJob
	restored.RestoredFrom = 1

	for name, c := range map[string]struct {
		job      record.Job
		previous *record.Assignment
		want     bool
	}{
		"new service":              {service, nil, true},
		"outside a project":        {record.Job{}, nil, false},
		"batch job":                {batch, nil, false},
		"restored job":             {restored, nil, false},
		"after a failure":          {service, &record.Assignment{State: api.Failed, NeverWorked: true}, true},
		"after a lost task":        {service, &record.Assignment{State: api.Running, NeverWorked: true}, false},
		"after a record of 0.10.0": {service, &record.Assignment{State: api.Failed}, false},
	} {
		if got := c.job.NeverWorkedAfter(c.previous, &record.Assignment{}); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestNoteWorked(t *testing.T) {
	now := time.Now()
	ago := func(seconds int) time.Time { return now.Add(-time.Duration(seconds) * time.Second) }
	for name, c := range map[string]struct {
		task record.Assignment
		want bool
	}{
		"running for 9s":     {record.Assignment{State: api.Running, StartedAt: ago(9)}, false},
		"running for 10s":    {record.Assignment{State: api.Running, StartedAt: ago(10)}, true},
		"healthy":            {record.Assignment{State: api.Running, StartedAt: ago(1), HealthyAt: now}, true},
		"exit noticed late":  {record.Assignment{State: api.Failed, StartedAt: ago(60), FinishedAt: ago(59)}, false},
		"exit after 10s":     {record.Assignment{State: api.Failed, StartedAt: ago(60), FinishedAt: ago(50)}, true},
		"could not start":    {record.Assignment{State: api.Failed, FinishedAt: now}, false},
		"start after reboot": {record.Assignment{State: api.Starting, StartedAt: ago(60)}, false},
	} {
		c.task.NeverWorked = true
		c.task.NoteWorked(now)
		if got := !c.task.NeverWorked; got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

package world_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// updatedJob returns version 5 of a job with two tasks, whose version 4 had tag 1 of the image and the same mount.
func updatedJob(image, target string) *record.Job {
	job := nodetest.Job("db", 2)
	job.Stamp.Minor = 4
	job.Spec.Command = nil
	job.Spec.Image = image + ":1"
	if target != "" {
		job.Spec.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: target}}
	}
	job.Previous = job.PublicSpec()

	job.Stamp.Minor = 5
	job.Spec.Image = image + ":2"
	job.Hash = job.Spec.TemplateHash(0)
	return job
}

func TestMayConvertData(t *testing.T) {
	data := []string{"/data"}
	for name, tt := range map[string]struct {
		image, target       string
		declared, inherited []string
		change              func(*record.Job)
		want                bool
	}{
		"a database":                    {image: "mysql", target: "/var/lib/mysql", want: true},
		"an anonymous database":         {image: "mysql", inherited: []string{"/var/lib/mysql"}, want: true},
		"the backups of a database":     {image: "mysql", target: "/backups"},
		"a volume at a VOLUME":          {image: "app", target: "/data", declared: data, want: true},
		"a volume below a VOLUME":       {image: "app", target: "/data/db", declared: data, want: true},
		"an inherited VOLUME":           {image: "app", declared: data, inherited: data, want: true},
		"a new VOLUME":                  {image: "app", declared: data},
		"uploads":                       {image: "app", target: "/database", declared: data},
		"an anonymous volume of a file": {image: "app", inherited: data},
		"scratch": {
			image: "app", target: "/data", declared: data, change: func(j *record.Job) { j.Spec.Scratch = data },
		},
		"read-only": {
			image: "app", target: "/data", declared: data, change: func(j *record.Job) { j.Spec.Volumes[0].ReadOnly = true },
		},
		"a new volume": {
			image: "mysql", target: "/var/lib/mysql", change: func(j *record.Job) { j.Spec.Volumes[0].Source = "new" },
		},
		"the same image": {
			image: "mysql", target: "/var/lib/mysql", change: func(j *record.Job) { j.Spec.Image = j.Previous.Image },
		},
		"another tag of one digest": {
			image: "mysql", target: "/var/lib/mysql", change: func(j *record.Job) { j.Spec.Digest, j.Previous.Digest = "a", "a" },
		},
		"another digest of one tag": {
			image: "mysql", target: "/var/lib/mysql", want: true,
			change: func(j *record.Job) { j.Spec.Image, j.Spec.Digest, j.Previous.Digest = j.Previous.Image, "b", "a" },
		},
	} {
		job := updatedJob(tt.image, tt.target)
		if tt.change != nil {
			tt.change(job)
		}
		if got := world.MayConvertData(job, 0, tt.declared, tt.inherited); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}

func TestIsRollbackBlocked(t *testing.T) {
	for name, tt := range map[string]struct {
		action    string
		changedBy uint64
		started   bool
		want      bool
	}{
		"the image has run":              {changedBy: 5, want: true},
		"it has never started":           {},
		"an earlier update has run":      {changedBy: 4},
		"it has run on an older node":    {started: true, want: true},
		"the job asks for a rollback":    {action: api.FailureRollback, changedBy: 5},
		"the job asks for anything else": {action: api.FailureContinue, changedBy: 5, want: true},
	} {
		job := updatedJob("mysql", "/var/lib/mysql")
		job.Spec.Update.FailureAction = tt.action

		// Only the second slot has a task.
		task := &record.Assignment{Key: job.Slot(1), Hash: job.Hash, DataChangedBy: tt.changedBy}
		if tt.started {
			task.StartedAt = time.Unix(1, 0)
		}
		tasks := map[record.SlotKey]*record.Assignment{task.Key: task}
		w := &world.World{AssignmentOf: func(key record.SlotKey) *record.Assignment { return tasks[key] }}

		if got := w.IsRollbackBlocked(job); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}

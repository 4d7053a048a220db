package world_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// updatedJob returns version 5 of a job with two tasks, whose version 4 had another tag of the image and the same volume.
func updatedJob() *record.Job {
	job := nodetest.Job("db", 2)
	job.Stamp.Minor = 4
	job.Spec.Command = nil
	job.Spec.Image = "app:1"
	job.Spec.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
	job.Previous = job.PublicSpec()

	job.Stamp.Minor = 5
	job.Spec.Image = "app:2"
	job.Hash = job.Spec.TemplateHash(0)
	return job
}

func TestDataVerdict(t *testing.T) {
	now := time.Unix(1000, 0)
	due := record.DataCheck{Since: now.Add(-time.Minute), Paths: "/data"}
	written := record.Assignment{State: api.Failed, DataChangedBy: 5, DataCheck: record.DataCheck{File: "/data/db"}}
	checking := record.Assignment{State: api.Failed, DataChangedBy: 5, DataCheck: due}
	running := func(since time.Duration) record.Assignment {
		return record.Assignment{State: api.Running, StartedAt: now.Add(-since), DataChangedBy: 5, DataCheck: due}
	}
	crashing := running(time.Minute)
	crashing.ReplacedHash = "old"
	crashing.Crashes.Last = now.Add(-time.Minute)

	for name, tt := range map[string]struct {
		task     record.Assignment
		change   func(*record.Job)
		nodeDown bool
		waited   time.Duration
		want     world.DataState
	}{
		"nothing has changed":       {task: record.Assignment{State: api.Failed}},
		"an earlier update has run": {task: record.Assignment{State: api.Failed, DataChangedBy: 4}},
		"a file has changed":        {task: written, want: world.DataChanged},
		"the check has failed": {
			task: record.Assignment{State: api.Failed, DataChangedBy: 5, DataCheck: record.DataCheck{Error: "no"}}, want: world.DataChanged,
		},
		"no check is possible":    {task: record.Assignment{State: api.Failed, DataChangedBy: 5}, want: world.DataChanged},
		"the check is due":        {task: checking, want: world.DataUndecided},
		"the check is overdue":    {task: checking, waited: time.Hour, want: world.DataChanged},
		"the node is down":        {task: checking, nodeDown: true, want: world.DataChanged},
		"a task is about to run":  {task: record.Assignment{State: api.Accepted}, want: world.DataUndecided},
		"a task has just started": {task: running(time.Second), want: world.DataUndecided},
		"a task keeps crashing":   {task: crashing, want: world.DataUndecided},
		"a task keeps running":    {task: running(time.Minute), want: world.DataInUse},

		"the job is stopped":          {task: written, change: func(j *record.Job) { j.Stopped = true }, want: world.DataChanged},
		"the job asks for a rollback": {task: written, change: func(j *record.Job) { j.Spec.Update.FailureAction = api.FailureRollback }},
		"the same image":              {task: written, change: func(j *record.Job) { j.Spec.Image = j.Previous.Image }},
		"another tag of one digest":   {task: written, change: func(j *record.Job) { j.Spec.Digest, j.Previous.Digest = "a", "a" }},
		"another digest of one tag": {
			task: written, want: world.DataChanged,
			change: func(j *record.Job) { j.Spec.Image, j.Spec.Digest, j.Previous.Digest = j.Previous.Image, "b", "a" },
		},
	} {
		job := updatedJob()
		if tt.change != nil {
			tt.change(job)
		}

		// Only the second slot has a task.
		task := &tt.task
		task.Key = job.Slot(1)
		task.Hash = job.Hash
		task.Stamp.Mid = "a"
		tasks := map[record.SlotKey]*record.Assignment{task.Key: task}
		w := &world.World{
			Now:           now,
			Nodes:         map[api.NodeID]*world.Node{"a": {ID: "a", Member: true, Alive: !tt.nodeDown}},
			AssignmentOf:  func(key record.SlotKey) *record.Assignment { return tasks[key] },
			SlotChangedAt: func(record.SlotKey) time.Time { return now.Add(-tt.waited) },
		}

		got := w.DataVerdict(job)
		if got.State != tt.want || (got.Why != nil) != (tt.want >= world.DataInUse) {
			t.Errorf("%s: got the state %d with the reason %q, want the state %d", name, got.State, got.Why, tt.want)
		}
	}
}

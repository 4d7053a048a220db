package job_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
)

// withBatch returns a cluster with the batch job "parts", which is part of the way through its tasks.
func withBatch() *clitest.Fake {
	f := clitest.WithJobs(clitest.Steps([]api.Task{clitest.Task(0, api.Running, "n1")}), "parts")
	job := &f.JobList[0]
	job.Type = api.BatchJob
	job.Status = &api.Status{State: api.JobDegraded, Wanted: 100, Running: 2, Pending: 58, Complete: 40, Waiting: 58, Reason: "no room"}
	return f
}

func TestBatchWarnings(t *testing.T) {
	for line, want := range map[string]string{
		"run -d --type batch --restart on-failure:1 alpine":  "",
		"run -d --type batch --max-parallel 2 alpine":        "--max-parallel applies only to updates",
		"run -d --restart on-failure:1 --max-parallel 2 app": "",
		"update -d parts --priority 5":                       "",

		"run -d --type batch --restart on-failure:0 --max-attempts 5 alpine": "",
	} {
		got := clitest.Waited(t, withBatch(), line).Want(t, exit.Done, want)
		if want == "" && strings.Contains(got.Text(), "batch") {
			t.Errorf("orch %s: got %q, want no warning about batch jobs", line, got.Text())
		}
	}
}

func TestBatchProgress(t *testing.T) {
	f := withBatch()
	if got, want := clitest.Orch(f, "jobs").Text(), "in progress, 40 complete, 58 waiting\n"; !strings.Contains(got, want) {
		t.Errorf("orch jobs: got %q, want %q in it", got, want)
	}
	if got, want := jobview.JobsOverview(f.JobList), "1 in progress; batch tasks: 40 complete, 58 waiting"; got != want {
		t.Errorf("orch status: got %q, want %q", got, want)
	}
}

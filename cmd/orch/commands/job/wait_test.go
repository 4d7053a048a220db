package job_test

import (
	"regexp"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestWaitWarnsOfABatchJobThatMerelyRuns(t *testing.T) {
	j := api.NewJob()
	j.Name = "fetch"
	j.Type = api.BatchJob
	j.Status = &api.Status{State: api.JobRunning}
	f := &clitest.Fake{JobList: []api.Job{j}}
	clitest.Orch(f, "wait", "fetch").Want(t, exit.Done, "is still running", "orch wait --for complete --timeout 0 fetch").WantOut(t, "fetch\n")
}

func TestRestoreOfTheManualOutlastsTheDefaultTimeout(t *testing.T) {
	slow := func() *clitest.Fake {
		return clitest.NewCluster(func(poll int) ([]api.Task, error) {
			if poll < 5000 {
				return []api.Task{clitest.Task(0, api.Running, "home")}, nil
			}
			return []api.Task{clitest.Task(0, api.Complete, "home")}, nil
		})
	}
	flags := regexp.MustCompile(`orch run --name fetch (.*)\\`).FindStringSubmatch(testkit.Read(t, "../../../../.github/docs/recovery.md"))
	if flags == nil {
		t.Fatal("recovery.md runs no job fetch")
	}
	clitest.Waited(t, slow(), "run --name web "+flags[1]+" restic").Want(t, exit.Done).WantTook(t, 11*time.Minute, time.Hour)
	clitest.Waited(t, slow(), "run --name web --type batch restic").Want(t, exit.Waiting, "orch wait --for complete --timeout 0 web")
}

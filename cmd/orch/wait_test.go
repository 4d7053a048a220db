package main

import (
	"regexp"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestWaitWarnsOfABatchJobThatMerelyRuns(t *testing.T) {
	j := api.NewJob()
	j.Name = "fetch"
	j.Type = api.BatchJob
	j.Status = &api.Status{State: api.JobRunning}
	f := &fake{jobs: []api.Job{j}}
	orch(f, "wait", "fetch").want(t, exit.Done, "not complete yet", "orch wait --for complete --timeout 0 fetch").wantOut(t, "fetch\n")
}

func TestRestoreOfTheManualOutlastsTheDefaultTimeout(t *testing.T) {
	slow := func() *fake {
		return newCluster(func(poll int) ([]api.Task, error) {
			if poll < 5000 {
				return []api.Task{task(0, api.Running, "home")}, nil
			}
			return []api.Task{task(0, api.Complete, "home")}, nil
		})
	}
	flags := regexp.MustCompile(`orch run --name fetch (.*)\\`).FindStringSubmatch(testkit.Read(t, "../../.github/docs/backup.md"))
	if flags == nil {
		t.Fatal("backup.md runs no job fetch")
	}
	waited(t, slow(), "run --name web "+flags[1]+" restic").want(t, exit.Done).wantTook(t, 11*time.Minute, time.Hour)
	waited(t, slow(), "run --name web --type batch restic").want(t, exit.Waiting, "orch wait --for complete --timeout 0 web")
}

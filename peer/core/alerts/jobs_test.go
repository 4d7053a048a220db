package alerts_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

// beginRun lets the next run of app begin, or be skipped.
func beginRun(c *nodetest.Watched, skip bool) {
	j := c.Table.Job("app")
	c.Now = j.NextRunAt
	c.Write(change.Of(action.BeginRun{Job: "app", ETag: j.ETag, Due: j.NextRunAt, Skip: skip}))
	if runs := c.Table.Job("app").Incarnation(); !skip && runs != j.NextRunAt.UnixMilli() {
		c.T.Fatalf("the run of %s has not begun", j.NextRunAt)
	}
}

func TestAlertOfFailedRuns(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.AddApp(func(j *api.Job) { j.Type, j.Schedule = api.BatchJob, "0 * * * *" })
	c.Wait(30 * time.Minute)
	c.Wants("before the first run")
	run := func() {
		beginRun(c, false)
		c.AcceptApp()
		c.Runs("")
	}
	run()
	c.Fails()
	c.Wait(time.Minute)
	c.Says(c.Wants("after a failure", "run_failed/app"), "started at 2026-01-01T01:00:00Z failed", "orch logs app")
	run()
	c.Wants("during the next run", "run_failed/app")
	dismiss(c)
	c.Wants("after the dismissal")
	c.Fails()
	c.Wants("after the next failure", "run_failed/app")
	run()
	c.Tell(action.Report{State: api.Complete})
	c.Wants("after a good run")
	run()
	c.Wants("during the run after that")
}

func TestAlertOfMissedRuns(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.AddApp(func(j *api.Job) { j.Type, j.Schedule = api.BatchJob, "0 * * * *" })
	c.Wait(65 * time.Minute)
	c.Says(c.Wants("when no node begins it", "run_missed/app"), "scheduled for 2026-01-01T01:00:00Z has not started", "orch inspect app")
	beginRun(c, false)
	beginRun(c, false)
	c.Says(c.Wants("when no node has taken it", "run_missed/app"), "no node accepted the run", "orch explain app")
	c.AcceptApp()
	c.Runs("")
	beginRun(c, true)
	c.Says(c.Wants("when the run hangs", "run_missed/app"), "03:00:00Z was skipped", "orch ps --all --no-trunc app")
	dismiss(c)
	c.Wants("after the dismissal")
	beginRun(c, true)
	c.Wants("after the next one is skipped", "run_missed/app")
	c.Tell(action.Report{State: api.Complete})
	beginRun(c, false)
	c.Wants("when one takes place")
}

func TestAlertOfARunThatHangs(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.AddApp(func(j *api.Job) { j.Type, j.Schedule = api.BatchJob, "0 3 * * *" })
	run := func(d time.Duration) {
		beginRun(c, false)
		c.AcceptApp()
		c.Runs("")
		c.Wait(d)
	}
	run(20 * time.Minute)
	c.Wants("during the first run")
	c.Tell(action.Report{State: api.Complete})
	run(59 * time.Minute)
	c.Wants("while the second takes longer")
	c.Wait(time.Minute)
	c.Says(c.Wants("when it takes three times as long", "run_slow/app"), "took at most 20m0s", "orch logs app")
	beginRun(c, true)
	c.Wants("when the next is skipped", "run_missed/app")
}

func TestAlertOfRunsThatAreCutShort(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.AddApp(func(j *api.Job) { j.Type, j.Schedule = api.BatchJob, "0 3 * * *" })
	for range 4 {
		c.Wants("after up to two")
		beginRun(c, false)
		c.AcceptApp()
		c.Runs("")
	}
	c.Says(c.Wants("after three", "run_failed/app"), "none of the recent runs of job app finished", "orch ps --all --no-trunc app")
	c.Tell(action.Report{State: api.Complete})
	c.Wants("after a good one")
}

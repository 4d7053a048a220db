package nodes_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestAlertsOfJobs causes each alert about jobs through the first node, and mends it from the last one, which runs no tasks.
func TestAlertsOfJobs(t *testing.T) {
	idle := rig.ParallelLong(t)
	_, l := rig.StartLab(t, 3, lab.Config{Resources: api.Resources{CPUs: 8000, Memory: 1 << 30}})
	ctx, first, last := rig.Deadline(t, 3*rig.Patience), l.Nodes()[0], l.Nodes()[2]
	rig.Typist(ctx, t, l, first)(0, "node", "cordon", last.Name)
	idle()
	const output = "password=hunter2"
	dir := t.TempDir()
	// script returns a job that runs text in a shell, where $0 is a file that does not exist yet.
	script := func(name, text string) (job api.Job, file string) {
		job, file = rig.Sleeper(name, 1), filepath.Join(dir, name)
		job.Command = []string{"sh", "-c", text, file}
		return job, file
	}
	var cases sync.WaitGroup
	defer cases.Wait()
	run := func(name string, do func(*testing.T, rig.OnCall)) {
		cases.Go(func() { t.Run(name, func(t *testing.T) { do(t, rig.OnCall{T: t, Ctx: ctx, Lab: l, At: last}) }) })
	}
	quiet := func(t *testing.T, a api.Alert) api.Alert {
		t.Helper()
		if strings.Contains(a.Message, output) {
			t.Errorf("the alert has the output of a task: %s", a.Message)
		}
		return a
	}

	run("no room", func(t *testing.T, o rig.OnCall) {
		job := rig.Sleeper("big", 3)
		job.Resources.Memory = 64 << 30
		rig.Submit(ctx, t, first, job)
		a := o.Sees("task_unserved/big", "enough free capacity", "3 tasks")
		if same := (rig.OnCall{T: t, Ctx: ctx, Lab: l, At: first}).Sees(a.ID); same != a {
			t.Errorf("%s has %+v, and %s has %+v", first.Name, same, last.Name, a)
		}
		o.Follows(a, "64GiB")
		if _, err := o.At.Service().DismissAlerts(ctx, api.Dismissal{IDs: []string{a.ID}}); api.CodeOf(err) != api.Invalid {
			t.Errorf("its dismissal: %v, want %s", err, api.Invalid)
		}
		o.Types(0, "update", "big", "--memory", "16m")
		o.SeesNone("job big")
	})
	run("crashes", func(t *testing.T, o rig.OnCall) {
		job, _ := script("crash", "echo "+output+"; sleep 1; exit 3")
		rig.Submit(ctx, t, first, job)
		a := quiet(t, o.Sees("task_crashing/crash", "keeps crashing"))
		o.Follows(a, output)
		rig.AwaitTask(ctx, t, last, "crash.0", rig.Patience, func(now api.Task) bool { return now.State == api.Running && now.Failures > 0 })
		all, err := o.At.Service().Alerts(ctx)
		if !slices.ContainsFunc(all, func(b api.Alert) bool { return b.ID == a.ID && b.Since.Equal(a.Since) }) {
			t.Errorf("while its next attempt runs, the alerts are %+v (%v), want %+v", all, err, a)
		}
		o.Types(0, "update", "-d", "crash", "--", "sleep", "1d")
		o.SeesNone("job crash")
	})
	run("cannot start", func(t *testing.T, o rig.OnCall) {
		job := rig.Sleeper("typo", 1)
		job.Command = []string{filepath.Join(dir, "no-such-program")}
		rig.Submit(ctx, t, first, job)
		o.Follows(o.Sees("task_crashing/typo", "keeps failing to start"), "no-such-program")
		o.Types(0, "stop", "typo")
		o.SeesNone("job typo")
	})
	run("unhealthy", func(t *testing.T, o rig.OnCall) {
		file := filepath.Join(dir, "healthy")
		o.Types(0, "run", "-d", "--name", "sick", "--driver", "process", "--health-interval", "1s", "--health-retries", "1",
			"--health-cmd", "echo "+output+"; test -e "+file, "--", "sleep", "1d")
		o.Follows(quiet(t, o.Sees("task_unhealthy/sick", "sick.0")), "health_report", output)
		testkit.Write(t, file, "")
		o.SeesNone("job sick")
	})
	run("updates", func(t *testing.T, o rig.OnCall) {
		job := rig.Sleeper("web", 2)
		job.Restart.Attempts = 0
		rig.Place(ctx, t, l, first, job, rig.Patience)
		bad := func() api.Alert {
			o.Types(6, "update", "web", "--", "sh", "-c", "exit 3")
			return o.Sees("rolled_back/web", "was rolled back")
		}
		a := bad()
		o.Follows(a, "exited with code 3")
		ended, err := first.Service().DismissAlerts(ctx, api.Dismissal{IDs: []string{a.ID}})
		if err != nil || len(ended) != 1 || ended[0].ID != a.ID {
			t.Errorf("the dismissal ends %+v (%v), want %s", ended, err, a.ID)
		}
		o.SeesNone("job web")
		rig.Settle(ctx, t, l, "web", 2, rig.Patience)
		bad()
		rig.Settle(ctx, t, l, "web", 2, rig.Patience)

		o.Types(0, "update", "-d", "web", "--", "sleep", "2d")
		o.SeesNone("job web")
		rig.Eventually(ctx, t, "the good update ends", rig.Patience, func(ctx context.Context) error {
			all, err := o.At.Service().Alerts(ctx)
			if i := slices.IndexFunc(all, func(a api.Alert) bool { return a.Job == "web" }); i >= 0 || err != nil {
				t.Errorf("during a good update, the alerts are %+v (%v)", all, err)
			}
			now, err := last.Service().Job(ctx, "web")
			if err == nil && now.Status.State != api.JobRunning {
				err = fmt.Errorf("it is %s", now.Status.State)
			}
			return err
		})
	})
	run("failed run", func(t *testing.T, o rig.OnCall) {
		job, file := script("backup", "echo "+output+`; test -e "$0"`)
		job.Type, job.Schedule, job.Restart.Policy = api.BatchJob, "0 3 29 2 *", "no"
		rig.Submit(ctx, t, first, job)
		rig.Typist(ctx, t, l, first)(0, "restart", "-d", "backup")
		o.Follows(quiet(t, o.Sees("run_failed/backup", "the run of job backup started at ", " failed")), output)
		testkit.Write(t, file, "")
		o.Types(0, "restart", "-d", "backup")
		o.SeesNone("job backup")
	})
	run("missed run", func(t *testing.T, o rig.OnCall) {
		job, file := script("hangs", `until test -e "$0"; do sleep 1; done`)
		job.Type, job.Schedule = api.BatchJob, "* * * * *"
		rig.Submit(ctx, t, first, job)
		rig.Typist(ctx, t, l, first)(0, "restart", "-d", "hangs")
		o.Follows(o.Sees("run_missed/hangs", "skipped"), "was skipped because this task was still running")
		testkit.Write(t, file, "")
		o.Types(0, "restart", "-d", "hangs")
		o.SeesNone("job hangs")
	})
}

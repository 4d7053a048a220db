package scenarios_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// An onCall is somebody who reads the alerts of one node, and does what they say.
type onCall struct {
	t   *testing.T
	ctx context.Context
	lab *lab.Lab
	at  *lab.Node
}

func (o onCall) alerter() api.Alerter { return o.at.Service().(api.Alerter) }

// sees waits for an alert whose id begins with id, and checks that its message has the words.
func (o onCall) sees(id string, words ...string) (found api.Alert) {
	o.t.Helper()
	eventually(o.ctx, o.t, o.at.Name+" has the alert "+id, 3*time.Minute, func(ctx context.Context) error {
		all, err := o.alerter().Alerts(ctx)
		i := slices.IndexFunc(all, func(a api.Alert) bool {
			lacks := func(word string) bool { return !strings.Contains(a.Message, word) }
			return strings.HasPrefix(a.ID, id) && !slices.ContainsFunc(words, lacks)
		})
		if i < 0 {
			return fmt.Errorf("it has %+v (%v), and none with %q", all, err, words)
		}
		found = all[i]
		return nil
	})
	o.t.Logf("%s: %s", id, found.Message)
	return found
}

// follows types the command of an alert, which has to succeed, and checks that its output has the words.
func (o onCall) follows(a api.Alert, words ...string) {
	o.t.Helper()
	command, ok := strings.CutPrefix(a.Command, "orch ")
	if !ok {
		o.t.Fatalf("the command of %s is %q", a.ID, a.Command)
	}
	out := o.types(0, strings.Fields(command)...)
	says(o.t, a.Command, out.Stdout+out.Stderr, words...)
}

func (o onCall) types(code int, args ...string) lab.Output {
	o.t.Helper()
	return typist(o.ctx, o.t, o.lab, o.at)(code, args...)
}

// seesNone waits until no live node has an alert about the subject, such as "job web".
func (o onCall) seesNone(about string) {
	o.t.Helper()
	o.seesNo("alert about "+about, o.lab.Alive(), func(a api.Alert) bool { return a.About == about })
}

// seesEnd waits until the node does not have the alert any more.
func (o onCall) seesEnd(ended api.Alert) {
	o.t.Helper()
	o.seesNo(ended.ID, []*lab.Node{o.at}, func(a api.Alert) bool { return a.ID == ended.ID })
}

func (o onCall) seesNo(what string, on []*lab.Node, matches func(api.Alert) bool) {
	o.t.Helper()
	eventually(o.ctx, o.t, "there is no "+what, patience, func(ctx context.Context) error {
		for _, n := range on {
			all, err := n.Service().(api.Alerter).Alerts(ctx)
			if i := slices.IndexFunc(all, matches); i >= 0 {
				err = fmt.Errorf("%s has %+v", n.Name, all[i])
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// TestAlertsOfJobs causes each alert about jobs through the first node, and mends it from the last one, which runs no tasks.
func TestAlertsOfJobs(t *testing.T) {
	idle := parallelLong(t)
	_, l := startLab(t, 3, lab.Config{Resources: api.Resources{CPUs: 8000, Memory: 1 << 30}})
	ctx, first, last := deadline(t, 3*patience), l.Nodes()[0], l.Nodes()[2]
	typist(ctx, t, l, first)(0, "node", "cordon", last.Name)
	idle()
	const output = "password=hunter2"
	dir := t.TempDir()
	// script returns a job that runs text in a shell, where $0 is a file that does not exist yet.
	script := func(name, text string) (job api.Job, file string) {
		job, file = sleeper(name, 1), filepath.Join(dir, name)
		job.Command = []string{"sh", "-c", text, file}
		return job, file
	}
	var cases sync.WaitGroup
	defer cases.Wait()
	run := func(name string, do func(*testing.T, onCall)) {
		cases.Go(func() { t.Run(name, func(t *testing.T) { do(t, onCall{t, ctx, l, last}) }) })
	}
	quiet := func(t *testing.T, a api.Alert) api.Alert {
		t.Helper()
		if strings.Contains(a.Message, output) {
			t.Errorf("the alert has the output of a task: %s", a.Message)
		}
		return a
	}

	run("no room", func(t *testing.T, o onCall) {
		job := sleeper("big", 3)
		job.Resources.Memory = 64 << 30
		submit(ctx, t, first, job)
		a := o.sees("task_unserved/big", "enough free capacity", "3 tasks")
		if same := (onCall{t, ctx, l, first}).sees(a.ID); same != a {
			t.Errorf("%s has %+v, and %s has %+v", first.Name, same, last.Name, a)
		}
		o.follows(a, "64GiB")
		if _, err := o.alerter().DismissAlerts(ctx, api.Dismissal{IDs: []string{a.ID}}); api.CodeOf(err) != api.Invalid {
			t.Errorf("its dismissal: %v, want %s", err, api.Invalid)
		}
		o.types(0, "update", "big", "--memory", "16m")
		o.seesNone("job big")
	})
	run("crashes", func(t *testing.T, o onCall) {
		job, _ := script("crash", "echo "+output+"; sleep 1; exit 3")
		submit(ctx, t, first, job)
		a := quiet(t, o.sees("task_crashing/crash", "keeps crashing"))
		o.follows(a, output)
		awaitTask(ctx, t, last, "crash.0", patience, func(now api.Task) bool { return now.State == api.Running && now.Failures > 0 })
		all, err := o.alerter().Alerts(ctx)
		if !slices.ContainsFunc(all, func(b api.Alert) bool { return b.ID == a.ID && b.Since.Equal(a.Since) }) {
			t.Errorf("while its next attempt runs, the alerts are %+v (%v), want %+v", all, err, a)
		}
		o.types(0, "update", "-d", "crash", "--", "sleep", "1d")
		o.seesNone("job crash")
	})
	run("cannot start", func(t *testing.T, o onCall) {
		job := sleeper("typo", 1)
		job.Command = []string{filepath.Join(dir, "no-such-program")}
		submit(ctx, t, first, job)
		o.follows(o.sees("task_crashing/typo", "keeps failing to start"), "no-such-program")
		o.types(0, "stop", "typo")
		o.seesNone("job typo")
	})
	run("unhealthy", func(t *testing.T, o onCall) {
		file := filepath.Join(dir, "healthy")
		o.types(0, "run", "-d", "--name", "sick", "--driver", "process", "--health-interval", "1s", "--health-retries", "1",
			"--health-cmd", "echo "+output+"; test -e "+file, "--", "sleep", "1d")
		o.follows(quiet(t, o.sees("task_unhealthy/sick", "sick.0")), "health_report", output)
		testkit.Write(t, file, "")
		o.seesNone("job sick")
	})
	run("updates", func(t *testing.T, o onCall) {
		job := sleeper("web", 2)
		job.Restart.Attempts = 0
		place(ctx, t, l, first, job, patience)
		bad := func() api.Alert {
			o.types(6, "update", "web", "--", "sh", "-c", "exit 3")
			return o.sees("rolled_back/web", "was rolled back")
		}
		a := bad()
		o.follows(a, "exited with code 3")
		ended, err := first.Service().(api.Alerter).DismissAlerts(ctx, api.Dismissal{IDs: []string{a.ID}})
		if err != nil || len(ended) != 1 || ended[0].ID != a.ID {
			t.Errorf("the dismissal ends %+v (%v), want %s", ended, err, a.ID)
		}
		o.seesNone("job web")
		settle(ctx, t, l, "web", 2, patience)
		bad()
		settle(ctx, t, l, "web", 2, patience)

		o.types(0, "update", "-d", "web", "--", "sleep", "2d")
		o.seesNone("job web")
		eventually(ctx, t, "the good update ends", patience, func(ctx context.Context) error {
			all, err := o.alerter().Alerts(ctx)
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
	run("failed run", func(t *testing.T, o onCall) {
		job, file := script("backup", "echo "+output+`; test -e "$0"`)
		job.Type, job.Schedule, job.Restart.Policy = api.BatchJob, "0 3 29 2 *", "no"
		submit(ctx, t, first, job)
		typist(ctx, t, l, first)(0, "restart", "-d", "backup")
		o.follows(quiet(t, o.sees("run_failed/backup", "the run of job backup started at ", " failed")), output)
		testkit.Write(t, file, "")
		o.types(0, "restart", "-d", "backup")
		o.seesNone("job backup")
	})
	run("missed run", func(t *testing.T, o onCall) {
		job, file := script("hangs", `until test -e "$0"; do sleep 1; done`)
		job.Type, job.Schedule = api.BatchJob, "* * * * *"
		submit(ctx, t, first, job)
		typist(ctx, t, l, first)(0, "restart", "-d", "hangs")
		o.follows(o.sees("run_missed/hangs", "skipped"), "was skipped because this task was still running")
		testkit.Write(t, file, "")
		o.types(0, "restart", "-d", "hangs")
		o.seesNone("job hangs")
	})
}

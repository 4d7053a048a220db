package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// talkative has each attempt write more lines than a command prints. The last one has a control character.
func talkative(_ context.Context, names []string, _ api.LogOptions, each func(api.LogLine) error) error {
	for i := range 30 {
		_ = each(api.LogLine{Line: fmt.Sprint("line ", i)})
	}
	return each(api.LogLine{Line: "panic of " + names[0] + "\x1b[2J"})
}

// clusterFor returns a cluster in which a command line can change the job web, or the service web of a Compose file.
// At each poll the job has the one task that at returns.
func clusterFor(t *testing.T, line string, at func(f *fake, poll int) api.Task) *fake {
	t.Helper()
	f := withJobs(nil, "web")
	if strings.HasPrefix(line, "run ") {
		f = newCluster(nil)
	} else if strings.HasPrefix(line, "deploy") {
		shop(t, "services:\n  web: {image: nginx}\n")
		f = obedientCluster("")
	}
	f.logs = talkative
	f.tasks = func(poll int) ([]api.Task, error) {
		one := at(f, poll)
		one.Job = f.jobs[0].Name
		return []api.Task{one}, nil
	}
	return f
}

// attemptAt returns that attempt at web.0, in a new version of the job.
func attemptAt(epoch uint64, state api.TaskState) api.Task {
	one := task(0, state, "n1")
	one.Epoch, one.Attempt, one.TemplateHash = epoch, fmt.Sprint("web.0@", epoch), "new"
	return one
}

// TestLastLinesOfAFailedTask has a task that fails for good, and one that its node restarts until the wait runs out.
func TestLastLinesOfAFailedTask(t *testing.T) {
	pausing := attemptAt(2, api.Starting)
	pausing.FinishedAt = new(base)
	for _, line := range []string{"deploy", "run --name web nginx", "update web --image nginx:2", "restart web",
		"scale web=1", "rollback web 3", "wait web"} {
		for code, bad := range map[int]api.Task{exit.Failed: attemptAt(2, api.Failed), exit.Waiting: pausing} {
			if line == "wait web" {
				code = exit.Waiting
			}
			got := waited(t, clusterFor(t, line, func(_ *fake, poll int) api.Task {
				if poll == 1 && line != "wait web" {
					return task(0, api.Running, "n1")
				}
				return bad
			}), line)
			got.want(t, code, "  The last lines of web.0@2:\n  | line 11\n", "  | panic of web.0@2")
			if strings.Contains(got.err, "\x1b") {
				t.Errorf("%s: got %q, want no control characters", line, got.err)
			}
		}
	}
}

// TestLastLinesAfterAJobWentBack wants the lines of the attempt that failed, although another has followed it, and
// even if no poll has seen it fail.
func TestLastLinesAfterAJobWentBack(t *testing.T) {
	const line = "update web --image nginx:2"
	for _, seen := range []api.TaskState{api.Failed, api.Starting} {
		waited(t, clusterFor(t, line, func(f *fake, poll int) api.Task {
			switch poll {
			case 1:
				return task(0, api.Running, "n1")
			case 2:
				return attemptAt(2, seen)
			case 3:
				f.jobs[0].RolledBack = &api.RolledBack{From: f.jobs[0].Generation, Reason: "web.0: exited with code 1"}
			}
			return attemptAt(3, api.Running)
		}), line).want(t, exit.Failed, "panic of web.0@2", "went back")
	}
}

// TestNoLinesFromANodeThatHangs wants the failure to be reported all the same.
func TestNoLinesFromANodeThatHangs(t *testing.T) {
	const line = "run --name web nginx"
	f := clusterFor(t, line, func(*fake, int) api.Task { return because(attemptAt(1, api.Failed), "exited with code 1") })
	f.logs = func(ctx context.Context, _ []string, _ api.LogOptions, _ func(api.LogLine) error) error {
		<-ctx.Done()
		return ctx.Err()
	}
	waited(t, f, line).want(t, exit.Failed, "exited with code 1").wantTook(t, 0, 10*time.Second)
}

// TestDeployTriesAgain has a task that failed before deploy was called, and whose next attempt works. Deploy restarts the
// job unless that would interrupt another task, and in any case it does not take the old failure for the result.
func TestDeployTriesAgain(t *testing.T) {
	failed, pausing := because(attemptAt(1, api.Failed), "the old error"), because(attemptAt(1, api.Starting), "the old error")
	pausing.FinishedAt = new(base)
	refused, runs := because(task(0, api.Pending, ""), "the old error"), task(1, api.Running, "n2")
	for name, c := range map[string]struct {
		file   string
		before []api.Task
		calls  string
	}{
		"it has failed":   {"services: {web: {image: x}}", []api.Task{failed}, "restart shop-web"},
		"it pauses":       {"services: {web: {image: x}}", []api.Task{pausing}, "restart shop-web"},
		"no node took it": {"services: {web: {image: x}}", []api.Task{refused}, "restart shop-web"},
		"one of two":      {"services: {web: {image: x, scale: 2}}", []api.Task{failed, runs}, "restart shop-web"},
		"the other has to serve": {"services: {web: {image: x, deploy: {replicas: 2, update_config: {order: stop-first}}}}",
			[]api.Task{failed, runs}, ""},
		"a batch job": {"services: {web: {image: x, restart: on-failure, deploy: {mode: replicated-job}}}",
			[]api.Task{failed}, "stop shop-web, restart shop-web"},
	} {
		t.Run(name, func(t *testing.T) {
			shop(t, c.file)
			f := obedientCluster("")
			runDeploy(t, f, "--detach").want(t, exit.Done)
			job := f.jobs[0]
			f.polls = 0
			f.tasks = func(poll int) (all []api.Task, _ error) {
				for _, one := range c.before {
					one.Job, one.TemplateHash = job.Name, job.Template
					if poll > 15 {
						one.Attempt, one.State, one.Reason = one.ID+"@2", api.Running, ""
						if job.Type == api.BatchJob {
							one.State = api.Complete
						}
					}
					all = append(all, one)
				}
				return all, nil
			}
			runDeploy(t, f).want(t, exit.Done).wantCalls(t, c.calls)
		})
	}
}

// TestDeployWatchesWhatHasFailed has a task that runs for three seconds after each crash. That is no success.
func TestDeployWatchesWhatHasFailed(t *testing.T) {
	waited(t, clusterFor(t, "deploy", func(_ *fake, poll int) api.Task {
		if poll > 60 {
			return attemptAt(2, api.Failed)
		}
		one := because(attemptAt(2, api.Running), "restarted in place: exited with code 1")
		one.Restarts = 1 + poll/20
		return one
	}), "deploy").want(t, exit.Failed, "panic of web.0@2")
}

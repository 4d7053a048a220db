package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/exit"
)

// talkative has each attempt write more lines than a command prints. The last one has a control character.
func talkative(_ context.Context, names []string, _ api.LogOptions, each func(api.LogLine) error) error {
	for i := range 30 {
		_ = each(api.LogLine{Line: fmt.Sprint("line ", i)})
	}
	return each(api.LogLine{Line: "panic of " + names[0] + "\x1b[2J"})
}

// clusterFor returns a cluster in which a command line can change the job web, or the service web of a Compose file.
// At each look the job has the one task that at returns.
func clusterFor(t *testing.T, line string, at func(f *fake, look int) api.Task) *fake {
	t.Helper()
	f := withJobs(nil, "web")
	if strings.HasPrefix(line, "run ") {
		f = newCluster(nil)
	} else if strings.HasPrefix(line, "deploy") {
		shop(t, "services:\n  web: {image: nginx}\n")
		f = obedientCluster("")
	}
	f.logs = talkative
	f.tasks = func(look int) ([]api.Task, error) {
		one := at(f, look)
		one.Job = f.jobs[0].Name
		return []api.Task{one}, nil
	}
	return f
}

// attemptAt returns that attempt at web.0, in a new form.
func attemptAt(epoch uint64, state api.TaskState) api.Task {
	one := task(0, state, "n1")
	one.Epoch, one.Attempt, one.TemplateHash = epoch, fmt.Sprint("web.0@", epoch), "new"
	return one
}

// TestLastLinesOfAFailedTask has a task that fails for good, and one that its node restarts until the wait runs out.
func TestLastLinesOfAFailedTask(t *testing.T) {
	pausing := attemptAt(2, api.Starting)
	pausing.FinishedAt = new(base)
	for _, line := range []string{"deploy", "run --name web nginx", "update web --image nginx:2", "restart web", "scale web=1", "rollback web 3", "wait web"} {
		for code, bad := range map[int]api.Task{exit.Failed: attemptAt(2, api.Failed), exit.Waiting: pausing} {
			if line == "wait web" {
				code = exit.Waiting
			}
			got := waited(t, clusterFor(t, line, func(_ *fake, look int) api.Task {
				if look == 1 && line != "wait web" {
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
// even if no look has seen it fail.
func TestLastLinesAfterAJobWentBack(t *testing.T) {
	const line = "update web --image nginx:2"
	for _, seen := range []api.TaskState{api.Failed, api.Starting} {
		waited(t, clusterFor(t, line, func(f *fake, look int) api.Task {
			switch look {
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

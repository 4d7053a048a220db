package job_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// TestLastLinesOfAFailedTask has a task that fails for good, and one that its node restarts until the wait runs out.
func TestLastLinesOfAFailedTask(t *testing.T) {
	pausing := clitest.AttemptAt(2, api.Starting)
	pausing.FinishedAt = new(clitest.Base)
	for _, line := range []string{"deploy", "run --name web nginx", "update web --image nginx:2", "restart web",
		"scale web=1", "rollback web 3", "wait web"} {
		for code, bad := range map[int]api.Task{exit.Failed: clitest.AttemptAt(2, api.Failed), exit.Waiting: pausing} {
			if line == "wait web" {
				code = exit.Waiting
			}
			got := clitest.Waited(t, clitest.ClusterFor(t, line, func(_ *clitest.Fake, poll int) api.Task {
				if poll == 1 && line != "wait web" {
					return clitest.Task(0, api.Running, "n1")
				}
				return bad
			}), line)
			got.Want(t, code, "  The last lines of web.0@2:\n  | line 11\n", "  | panic of web.0@2")
			if strings.Contains(got.Err, "\x1b") {
				t.Errorf("%s: got %q, want no control characters", line, got.Err)
			}
		}
	}
}

// TestLastLinesAfterAJobWentBack wants the lines of the attempt that failed, although another has followed it, and
// even if no poll has seen it fail.
func TestLastLinesAfterAJobWentBack(t *testing.T) {
	const line = "update web --image nginx:2"
	for _, seen := range []api.TaskState{api.Failed, api.Starting} {
		clitest.Waited(t, clitest.ClusterFor(t, line, func(f *clitest.Fake, poll int) api.Task {
			switch poll {
			case 1:
				return clitest.Task(0, api.Running, "n1")
			case 2:
				return clitest.AttemptAt(2, seen)
			case 3:
				f.JobList[0].RolledBack = &api.RolledBack{From: f.JobList[0].Generation, Reason: "web.0: exited with code 1"}
			}
			return clitest.AttemptAt(3, api.Running)
		}), line).Want(t, exit.Failed, "panic of web.0@2", "Rolled back")
	}
}

// TestNoLinesFromANodeThatHangs wants the failure to be reported all the same.
func TestNoLinesFromANodeThatHangs(t *testing.T) {
	const line = "run --name web nginx"
	f := clitest.ClusterFor(t, line, func(*clitest.Fake, int) api.Task {
		return clitest.Because(clitest.AttemptAt(1, api.Failed), "exited with code 1")
	})
	f.OnLogs = func(ctx context.Context, _ []string, _ api.LogOptions, _ func(api.LogLine) error) error {
		<-ctx.Done()
		return ctx.Err()
	}
	clitest.Waited(t, f, line).Want(t, exit.Failed, "exited with code 1").WantTook(t, 0, 10*time.Second)
}

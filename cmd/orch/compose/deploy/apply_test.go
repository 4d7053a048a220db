package deploy_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// TestDeployPrintsALineForEachService counts the lines where stderr is no terminal.
func TestDeployPrintsALineForEachService(t *testing.T) {
	clitest.Shop(t, "services: {a: {image: x}, b: {image: x}, c: {image: x, depends_on: [a]}}")
	f := clitest.ObedientCluster("")
	for _, args := range [][]string{nil, nil, {"--detach"}} {
		got := runDeploy(t, f, append(args, "-p", "my-shop")...).Want(t, exit.Done, " my-shop-a ", " my-shop-b ", " my-shop-c ")
		if lines := strings.Count(got.Err, "\n"); lines != 5 {
			t.Errorf("deploy %q: got %s, want a line for each service and one each for the project and its release", args, got.Text())
		}
	}
}

// TestDeploySaysWhatTakesLong has an update whose new task pulls for two and a half minutes while the old instance serves.
func TestDeploySaysWhatTakesLong(t *testing.T) {
	got := clitest.Waited(t, clitest.ClusterFor(t, "deploy", func(_ *clitest.Fake, poll int) api.Task {
		if poll > 1000 {
			return clitest.AttemptAt(2, api.Running)
		}
		one := clitest.AttemptAt(2, api.Pulling)
		one.Serving = &api.Copy{Attempt: "web.0@1"}
		return one
	}), "deploy").Want(t, exit.Done, "1/1 running\n")
	if n := strings.Count(got.Err, "1/1 running, 0 up to date: 1 pulling  web.0 pulling on n1\n"); n != 2 {
		t.Errorf("got %s, want a line each minute", got.Text())
	}
}

// TestDeployTriesAgain has a task that failed before deploy was called, and whose next attempt works. Deploy restarts the
// job unless that would interrupt another task, and in any case it does not take the old failure for the result.
func TestDeployTriesAgain(t *testing.T) {
	failed, pausing := clitest.Because(clitest.AttemptAt(1, api.Failed), "the old error"), clitest.Because(clitest.AttemptAt(1, api.Starting), "the old error")
	pausing.FinishedAt = new(clitest.Base)
	refused, runs := clitest.Because(clitest.Task(0, api.Pending, ""), "the old error"), clitest.Task(1, api.Running, "n2")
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
			clitest.Shop(t, c.file)
			f := clitest.ObedientCluster("")
			runDeploy(t, f, "--detach").Want(t, exit.Done)
			job := f.JobList[0]
			f.Polls = 0
			f.TasksAt = func(poll int) (all []api.Task, _ error) {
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
			runDeploy(t, f).Want(t, exit.Done).WantCalls(t, c.calls)
		})
	}
}

// TestDeployWatchesWhatHasFailed has a task that runs for three seconds after each crash. That is no success.
func TestDeployWatchesWhatHasFailed(t *testing.T) {
	clitest.Waited(t, clitest.ClusterFor(t, "deploy", func(_ *clitest.Fake, poll int) api.Task {
		if poll > 60 {
			return clitest.AttemptAt(2, api.Failed)
		}
		one := clitest.Because(clitest.AttemptAt(2, api.Running), "restarted in place: exited with code 1")
		one.Restarts = 1 + poll/20
		return one
	}), "deploy").Want(t, exit.Failed, "panic of web.0@2")
}

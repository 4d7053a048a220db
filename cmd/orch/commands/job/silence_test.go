package job_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// TestAnEngineDoesNotAnswer wants each command that waits for a task to end soon, and to say why, when Docker
// on its node does not answer.
func TestAnEngineDoesNotAnswer(t *testing.T) {
	const why = "Docker on n1 has not answered for 40 s"
	for line, state := range map[string]api.TaskState{
		"stop web": api.Stopping, "rm web": api.Stopping, "update web --image nginx:2": api.Stopping,
		"restart web": api.Stopping, "scale web=2": api.Starting,
		"restart web.0": api.Running, "move web.0 n2": api.Running, "node drain n1": api.Running, "node drain --force n1": api.Running,
	} {
		stuck := clitest.Task(0, state, "n1")
		stuck.Unknown, stuck.Home = why, stuck.Node
		f := clitest.WithJobs(clitest.Steps([]api.Task{stuck}), "web")
		f.NodeList = []api.Node{{ID: stuck.Node, Name: "n1", Status: api.NodeReady, Unusable: []string{"docker"}}}
		f.Drains = api.NodeDraining
		clitest.Waited(t, f, line).Want(t, exit.Waiting, why).WantTook(t, 0, 30*time.Second)
	}
}

// TestAnEngineRestarts wants a command to wait for an engine that is away for a moment, and not to say that no node
// takes the task.
func TestAnEngineRestarts(t *testing.T) {
	waits := clitest.Task(0, api.Pending, "")
	waits.Reason = "no driver docker"
	f := clitest.WithJobs(func(poll int) ([]api.Task, error) {
		if poll < 40 {
			return []api.Task{waits}, nil
		}
		return []api.Task{clitest.Task(0, api.Running, "n1")}, nil
	}, "web")
	f.NodeList = []api.Node{{Name: "n1", Status: api.NodeReady, Unusable: []string{"docker"}}}
	clitest.Waited(t, f, "scale web=1").Want(t, exit.Done)
	f.TasksAt = clitest.Steps([]api.Task{waits}) // the engine stays away
	clitest.Waited(t, f, "scale web=1").Want(t, exit.Waiting).WantTook(t, 0, 30*time.Second)
}

// TestNodeIsStillStarting covers a command right after orch join. The other nodes learn up to a second later that the new node is
// ready, and the task shows the old refusal until the next auction.
func TestNodeIsStillStarting(t *testing.T) {
	const readyAtPoll, placedAtPoll = 7, 12
	pending := clitest.Task(0, api.Pending, "")
	pending.Reason = "n1: starting"
	nodes := []api.Node{{Name: "n1", Status: api.NodeStarting}}

	f := clitest.WithJobs(func(poll int) ([]api.Task, error) {
		if poll == readyAtPoll {
			nodes[0].Status = api.NodeReady
		}
		if poll < placedAtPoll {
			return []api.Task{pending}, nil
		}
		return []api.Task{clitest.Task(0, api.Running, "n1")}, nil
	}, "web")
	f.NodeList = nodes
	clitest.Waited(t, f, "scale web=1").Want(t, exit.Done)

	// A refusal by ready nodes is reported at once.
	f.TasksAt = clitest.Steps([]api.Task{pending})
	clitest.Waited(t, f, "scale web=1").Want(t, exit.Waiting).WantTook(t, 0, time.Second)

	// A node that never gets ready delays the report only for a while.
	nodes[0].Status = api.NodeStarting
	clitest.Waited(t, f, "scale web=1").Want(t, exit.Waiting).WantTook(t, 20*time.Second, 30*time.Second)
}

// TestOnlyTheAuctioneerSeesAStartingNode covers a command that is sent to the new node, which already knows that it is ready.
func TestOnlyTheAuctioneerSeesAStartingNode(t *testing.T) {
	pending := clitest.Task(0, api.Pending, "")
	pending.Reason = "n1: starting"
	pending.ReasonCode = api.ReasonAwaitsNode

	f := clitest.WithJobs(func(poll int) ([]api.Task, error) {
		if poll < 40 {
			return []api.Task{pending}, nil
		}
		return []api.Task{clitest.Task(0, api.Running, "n1")}, nil
	}, "web")
	f.NodeList = []api.Node{{Name: "n1", Status: api.NodeReady}}
	clitest.Waited(t, f, "scale web=1").Want(t, exit.Done)
}

// TestUnknownTasksAreShown wants lists to say that nobody knows how a task is, and why. The state stays one
// that programs know.
func TestUnknownTasksAreShown(t *testing.T) {
	stuck := clitest.Task(0, api.Running, "n1")
	stuck.Unknown = "Docker on n1 does not answer"
	f := clitest.WithJobs(clitest.Steps([]api.Task{stuck}), "web")
	f.NodeList = []api.Node{{ID: stuck.Node, Name: "n1", Status: api.NodeReady, Unusable: []string{"docker"},
		Reason: "docker: it does not answer"}}
	f.JobList[0].CreatedAt = time.UnixMilli(stuck.Life)
	for line, wants := range map[string][]string{
		"ps": {"unknown (was running)", stuck.Unknown}, "ps -o csv": {",running,", stuck.Unknown},
		"inspect web.0": {`"state": "running"`, stuck.Unknown},
		"nodes -o wide": {"ready (no docker)", "docker: it does not answer"}, "check --wait 0s": {"silent", "unknown: " + stuck.Unknown},
	} {
		got := clitest.Orch(f, strings.Fields(line)...)
		for _, want := range wants {
			if !strings.Contains(got.Out, want) {
				t.Errorf("%s: got %s\nwant %q", line, got.Text(), want)
			}
		}
	}
}

// TestUnknownIsNotRunning wants no command to end well while nobody knows whether a task still runs. It waits, and
// ends well if the task turns out to run.
func TestUnknownIsNotRunning(t *testing.T) {
	const away = "node n1 is away, not seen since this node started"
	for _, c := range []struct{ unknown, reason, says string }{
		{away, "still runs as far as is known: " + away, away},
		{"Docker on n1 has not answered for 40 s", "", "Docker on n1 has not answered"},
	} {
		for _, line := range []string{"deploy", "run --name web nginx", "scale web=1", "update web --label a=b",
			"restart web", "rollback web 3"} {
			for _, comesBack := range []bool{false, true} {
				f := clitest.ClusterFor(t, line, func(_ *clitest.Fake, poll int) api.Task {
					one := clitest.AttemptAt(2, api.Running)
					if poll == 1 {
						one = clitest.Task(0, api.Running, "n1")
					}
					if !comesBack || poll < 100 {
						one.Unknown, one.Reason = c.unknown, c.reason
					}
					return one
				})
				if got := clitest.Waited(t, f, line); comesBack {
					got.Want(t, exit.Done).WantTook(t, 14*time.Second, time.Minute)
				} else {
					got.Want(t, exit.Waiting, "0/1 running: 1 unknown", c.says)
					if strings.Contains(got.Err, "1/1 running") {
						t.Errorf("%s: got %s, want no task to count as running", line, got.Text())
					}
				}
			}
		}
	}
}

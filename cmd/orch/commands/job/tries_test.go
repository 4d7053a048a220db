package job_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// TestATaskIsTriedElsewhere has tasks fail on one node and then run on another. All commands that wait
// for tasks end well. They only fail if the task fails on every node.
func TestATaskIsTriedElsewhere(t *testing.T) {
	attempt := func(state api.TaskState, node string, failures int) []api.Task {
		one := clitest.Because(clitest.Task(0, state, node), "cannot start here")
		one.TemplateHash, one.Failures = "new", failures
		if state == api.Failed {
			one.StartedAt = nil
		}
		return []api.Task{one}
	}
	first := [][]api.Task{attempt(api.Failed, "n1", 1), attempt(api.Failed, "n1", 1), attempt(api.Pending, "", 1),
		attempt(api.Pending, "", 1), attempt(api.Starting, "n2", 1)}
	for _, line := range []string{
		"run --name web nginx", "run --name web --type batch nginx", "scale web=1", "restart web", "update web --image nginx:2",
		"update web --image nginx:2 --update-failure-action pause", "rollback web 3",
	} {
		ends := api.Running
		if strings.Contains(line, "batch") {
			ends = api.Complete
		}
		for _, works := range []bool{true, false} {
			last := attempt(ends, "n2", 1)
			if !works {
				last = attempt(api.Failed, "n2", 2)
			}
			f := clitest.NewCluster(clitest.Steps(append(first[:len(first):len(first)], last)...))
			if !strings.HasPrefix(line, "run ") { // the tasks are there before
				f = clitest.WithJobs(clitest.Steps(slices.Concat([][]api.Task{{clitest.Task(0, api.Running, "n1")}}, first, [][]api.Task{last})...), "web")
			}
			f.NodeList = []api.Node{{ID: "n1", Status: api.NodeReady, Drivers: []string{"docker"}},
				{ID: "n2", Status: api.NodeReady, Drivers: []string{"docker"}}}
			want := exit.Done
			if !works {
				want = exit.Failed
			}
			if got := clitest.Waited(t, f, line); got.Code != want {
				t.Errorf("%s, and the second node works: %t: got %s, want exit code %d", line, works, got.Text(), want)
			}
		}
	}
}

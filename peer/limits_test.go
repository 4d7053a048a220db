package peer_test

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/plan"
	"github.com/exitae337/orchestergo/peer/peertest"
)

var allLimits = flag.Bool("limits.all", false, "run the costly cases of TestLimits too; their CPU times need -parallel 1")

// TestLimits submits jobs at each limit, restarts the agent, and removes them. It logs the CPU time, and is no benchmark function because
// virtual time needs a test.
func TestLimits(t *testing.T) {
	const fitting = 8 // tasks of peertest.Service on one node
	tiny := func(_ int, j *api.Job) { j.Resources = api.Resources{} }

	for name, tc := range map[string]struct {
		jobs, replicas int
		edit           func(number int, j *api.Job)
		running        int
		costly         bool
	}{
		"the largest batch job": {1, api.MaxReplicas, func(_ int, j *api.Job) { j.Type = api.BatchJob }, fitting, false},
		"the largest service":   {1, api.MaxReplicas, func(int, *api.Job) {}, fitting, true},
		"tasks that all fit":    {1, api.MaxReplicas, tiny, bidding.MaxNodeTasks, true},
		"the tasks of a cluster": {change.MaxClusterTasks / plan.MaxNewVacancies, plan.MaxNewVacancies, func(_ int, j *api.Job) {
			j.Type = api.BatchJob
		}, fitting, true},
		"the ports of a cluster": {200, 1, withMostPorts, fitting, true},
		"variables":              {1, api.MaxReplicas, withManyVariables, fitting, true},
	} {
		if tc.costly && !*allLimits {
			continue
		}

		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 1, Silent: true, OwnOracle: true}, func(t *testing.T, c *peertest.Cluster) {
				n, cpu := c.Nodes[0], testkit.CPUTime(t)
				for number := range tc.jobs {
					job := peertest.Service(fmt.Sprint("job", number), tc.replicas)
					tc.edit(number, &job)
					c.Submit(n, job)
				}
				c.Within(time.Minute, "the tasks run", c.Exactly(tc.running, c.Nodes))

				// A reader lists the tasks while the node is locked.
				ignore := func(api.LogLine) error { return nil }
				testkit.Must(t, n.Agent.Logs(t.Context(), []string{"job0"}, api.LogOptions{Tail: 1}, ignore))

				c.Restart(n)
				c.Within(time.Minute, "the node is ready", peertest.Ready(c.Nodes))
				for number := range tc.jobs {
					c.RemoveJob(n, fmt.Sprint("job", number))
				}
				c.Within(time.Minute, "the tasks are gone", c.Exactly(0, c.Nodes))
				t.Logf("%s of CPU", (testkit.CPUTime(t) - cpu).Round(time.Millisecond))
			})
		})
	}
}

func withMostPorts(number int, j *api.Job) {
	for i := range api.MaxPorts {
		port := 10_000 + number*api.MaxPorts + i
		j.Ports = append(j.Ports, api.Port{Target: port, Published: port})
	}
}

func withManyVariables(_ int, j *api.Job) {
	j.Env = map[string]string{}
	for i := range 20_000 {
		j.Env[fmt.Sprint("V", i)] = "x"
	}
}

// TestLaterTasksOfALargeJob checks the tasks that have no vacancy at first.
func TestLaterTasksOfALargeJob(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1, Silent: true, OwnOracle: true}, func(t *testing.T, c *peertest.Cluster) {
		const fitting = plan.MaxNewVacancies + 24
		n, job := c.Nodes[0], peertest.Service("web", 3*plan.MaxNewVacancies)
		job.Resources = api.Resources{Memory: peertest.EightCPUs.Memory / fitting}
		c.Submit(n, job)
		c.Within(time.Minute, "the node is full", c.Exactly(fitting, c.Nodes))
		c.Pass(2 * time.Second)

		first, err := n.Agent.Task(t.Context(), fmt.Sprint("web.", fitting))
		testkit.Must(t, err)
		last, err := n.Agent.Task(t.Context(), fmt.Sprint("web.", job.Replicas-1))
		testkit.Must(t, err)
		if last.Reason == "" || last.Reason != first.Reason {
			t.Errorf("the last task waits for %q, want the reason of the first that waits, %q", last.Reason, first.Reason)
		}
	})
}

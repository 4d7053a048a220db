package requests_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// With the restart policy "no", a batch task that fails is not run again, and its job is reported
// as failed. A user can restart the job.
func TestClusterOnce(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{Ends: true, RunFor: time.Second, ExitCode: 3})
		spec := peertest.Batch("import", 2)
		spec.Restart.Policy = "no"
		begun := c.Now()
		c.Submit(c.Nodes[0], spec)
		over := peertest.JobIs(c.Nodes, "import", func(j api.Job) bool { return j.Status.State == api.JobFailed && j.Status.Failed == 2 })
		c.Within(20*time.Second, "all nodes report the failure", over)
		c.NoStarts(10*time.Minute, "after the tasks failed")
		c.WantStarts(begun, 2, "with two tasks that run once")
		again := c.Now()
		c.Did(c.Nodes[1].Agent.Restart(t.Context(), "import", api.WriteOptions{}))
		c.Within(20*time.Second, "the job failed again", peertest.AllOf(c.StartsReach(again, 2), over))
	})
}

// When a user restarts a batch job whose tasks run at most once, the logs and the results of the runs before stay,
// as after docker restart. They go with the job.
func TestClusterEarlierRuns(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
		c.Play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: true, RunFor: time.Second, ExitCode: 3, Output: []string{s.Env["ORCH_TASK"]}}
		})
		spec := peertest.Batch("import", 2)
		spec.Restart.Policy = "no"
		c.Submit(c.Nodes[0], spec)
		// check waits until all nodes show so many runs that have failed.
		check := func(runs int) {
			t.Helper()
			c.Within(20*time.Second, fmt.Sprintf("%d runs have failed", runs), func() string {
				for _, n := range c.Nodes {
					now, err := n.Agent.Tasks(t.Context(), api.TaskFilter{Job: "import"})
					if err != nil || len(now) != 2 {
						return fmt.Sprintf("%s lists %d tasks of the last run, %v", n.Name, len(now), err)
					}
					all, err := n.Agent.Tasks(t.Context(), api.TaskFilter{Job: "import", All: true})
					if err != nil || len(all) != 2*runs {
						return fmt.Sprintf("%s lists %d tasks of all runs, %v", n.Name, len(all), err)
					}
					for i, task := range all {
						if task.State != api.Failed || task.ExitCode == nil || *task.ExitCode != 3 || task.NodeName == "" ||
							(task.Desired == "stopped") != (i%runs > 0) {
							return fmt.Sprintf("%s shows the task %+v", n.Name, task)
						}
					}
				}
				return ""
			})
			c.Pass(time.Minute)
			for _, n := range c.Nodes {
				if lines, faults, err := readLogs(c, n, api.LogOptions{Tail: -1, Grep: "import"}, "import"); len(lines) != 2*runs ||
					len(faults) > 0 || err != nil {
					t.Errorf("%s has the lines %q, %q, %v; want two of each of %d runs", n.Name, lines, faults, err, runs)
				}
				if lines, _, err := readLogs(c, n, api.LogOptions{Tail: -1, Grep: "import"}, "import.1"); len(lines) != runs || err != nil {
					t.Errorf("%s has the lines %q of one task, %v; want %d", n.Name, lines, err, runs)
				}
			}
		}
		check(1)
		for runs := range 3 {
			c.Did(c.Nodes[runs].Agent.Restart(t.Context(), "import", api.WriteOptions{}))
			check(runs + 2)
		}
		away := c.OwnerOf("import.0") // it hears of the next run late
		c.Split([]*peertest.Node{away})
		c.Did(c.Rest(away)[0].Agent.Restart(t.Context(), "import", api.WriteOptions{}))
		c.Pass(20 * time.Second)
		c.Heal()
		check(4) // the first one has gone
		c.Did(c.Nodes[1].Agent.Remove(t.Context(), "import", api.WriteOptions{}))
		c.Pass(time.Minute)
		c.Submit(c.Nodes[2], spec)
		check(1)
	})
}

// When its machine restarts, a batch task may end with exit code 0 before its work is done. So it
// runs again from the beginning.
func TestClusterInterrupted(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1}, func(t *testing.T, c *peertest.Cluster) {
		n := c.Nodes[0]
		c.Script(fake.Behaviour{Ends: true, RunFor: time.Minute})
		begun := c.Now()
		c.Submit(n, peertest.Batch("import", 1))
		c.Within(10*time.Second, "the job runs", n.JobState("import", api.JobRunning))
		n.Stop()
		n.Engine.Reboot(0)
		n.Start()
		c.Within(10*time.Second, "the job runs again", n.JobState("import", api.JobRunning))
		c.Within(2*time.Minute, "the job is complete", n.JobState("import", api.JobComplete))
		c.WantStarts(begun, 2, "with a reboot")
	})
}

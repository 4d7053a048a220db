package peer_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// With the restart policy "no", a batch task that fails is not run again, and its job is reported
// as failed. A user can restart the job.
func TestClusterOnce(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.script(fake.Behaviour{Ends: true, RunFor: time.Second, ExitCode: 3})
		spec := batch("import", 2)
		spec.Restart.Policy = "no"
		begun := c.now()
		c.submit(c.nodes[0], spec)
		over := jobIs(c.nodes, "import", func(j api.Job) bool { return j.Status.State == api.JobFailed && j.Status.Failed == 2 })
		c.within(20*time.Second, "all nodes report the failure", over)
		c.noStarts(10*time.Minute, "after the tasks failed")
		c.wantStarts(begun, 2, "with two tasks that run once")
		again := c.now()
		c.did(c.nodes[1].agent.Restart(t.Context(), "import", api.WriteOptions{}))
		c.within(20*time.Second, "the job failed again", allOf(c.startsReach(again, 2), over))
	})
}

// When a user restarts a batch job whose tasks run at most once, the logs and the results of the runs before stay,
// as after docker restart. They go with the job.
func TestClusterEarlierRuns(t *testing.T) {
	inCluster(t, 4, eightCPUs, func(t *testing.T, c *cluster) {
		c.play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: true, RunFor: time.Second, ExitCode: 3, Output: []string{s.Env["ORCH_TASK"]}}
		})
		spec := batch("import", 2)
		spec.Restart.Policy = "no"
		c.submit(c.nodes[0], spec)
		// check waits until all nodes show so many runs that have failed.
		check := func(runs int) {
			t.Helper()
			c.within(20*time.Second, fmt.Sprintf("%d runs have failed", runs), func() string {
				for _, n := range c.nodes {
					now, err := n.agent.Tasks(t.Context(), api.TaskFilter{Job: "import"})
					if err != nil || len(now) != 2 {
						return fmt.Sprintf("%s lists %d tasks of the last run, %v", n.name, len(now), err)
					}
					all, err := n.agent.Tasks(t.Context(), api.TaskFilter{Job: "import", All: true})
					if err != nil || len(all) != 2*runs {
						return fmt.Sprintf("%s lists %d tasks of all runs, %v", n.name, len(all), err)
					}
					for i, task := range all {
						if task.State != api.Failed || task.ExitCode == nil || *task.ExitCode != 3 || task.NodeName == "" ||
							(task.Desired == "stopped") != (i%runs > 0) {
							return fmt.Sprintf("%s shows the task %+v", n.name, task)
						}
					}
				}
				return ""
			})
			c.pass(time.Minute)
			for _, n := range c.nodes {
				if lines, faults, err := c.logs(n, api.LogOptions{Tail: -1}, "import"); len(lines) != 2*runs ||
					len(faults) > 0 || err != nil {
					t.Errorf("%s has the lines %q, %q, %v; want two of each of %d runs", n.name, lines, faults, err, runs)
				}
				if lines, _, err := c.logs(n, api.LogOptions{Tail: -1}, "import.1"); len(lines) != runs || err != nil {
					t.Errorf("%s has the lines %q of one task, %v; want %d", n.name, lines, err, runs)
				}
			}
		}
		check(1)
		for runs := range 3 {
			c.did(c.nodes[runs].agent.Restart(t.Context(), "import", api.WriteOptions{}))
			check(runs + 2)
		}
		away := c.ownerOf("import.0") // it hears of the next run late
		c.split([]*node{away})
		c.did(c.rest(away)[0].agent.Restart(t.Context(), "import", api.WriteOptions{}))
		c.pass(20 * time.Second)
		c.heal()
		check(4) // the first one has gone
		c.did(c.nodes[1].agent.Remove(t.Context(), "import", api.WriteOptions{}))
		c.pass(time.Minute)
		c.submit(c.nodes[2], spec)
		check(1)
	})
}

// When its machine restarts, a batch task may end with exit code 0 before its work is done. So it
// runs again from the beginning.
func TestClusterInterrupted(t *testing.T) {
	inCluster(t, 1, eightCPUs, func(t *testing.T, c *cluster) {
		n := c.nodes[0]
		c.script(fake.Behaviour{Ends: true, RunFor: time.Minute})
		begun := c.now()
		c.submit(n, batch("import", 1))
		c.within(10*time.Second, "the job runs", n.state("import", api.JobRunning))
		n.stop()
		n.engine.Reboot(0)
		n.start(false)
		c.within(10*time.Second, "the job runs again", n.state("import", api.JobRunning))
		c.within(2*time.Minute, "the job is complete", n.state("import", api.JobComplete))
		c.wantStarts(begun, 2, "with a reboot")
	})
}

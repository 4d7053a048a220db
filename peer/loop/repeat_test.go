package loop_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// finishingJobs returns one job of each kind whose two tasks complete.
func finishingJobs() map[string]api.Job {
	once := peertest.Batch("work", 2)
	once.Restart.Policy = "no"
	service := peertest.Service("work", 2)
	service.Restart.Policy = "on-failure"
	return map[string]api.Job{"batch": peertest.Batch("work", 2), "at most once": once, "service": service}
}

func TestChangesRepeatOnlyChangedWork(t *testing.T) {
	changes := []struct {
		what   string
		edit   func(*api.Job)
		starts int
	}{
		{"nothing", func(*api.Job) {}, 0},
		{"labels", func(j *api.Job) { j.Labels = map[string]string{"team": "data"} }, 0},
		{"priority", func(j *api.Job) { j.Priority = 5 }, 0},
		{"resources", func(j *api.Job) { j.Resources.Memory *= 2 }, 0},
		{"constraints", func(j *api.Job) { j.Constraints = []string{"node.hostname!=other"} }, 0},
		{"the stop timeout", func(j *api.Job) { j.StopTimeout *= 2 }, 0},
		{"more replicas", func(j *api.Job) { j.Replicas = 3 }, 1},
		{"fewer replicas", func(j *api.Job) { j.Replicas = 2 }, 0},
		{"the replicas that it had", func(j *api.Job) { j.Replicas = 3 }, 0},
		{"no restarts", func(j *api.Job) { j.Restart.Policy = "no" }, 0},
		{"restarts", func(j *api.Job) { j.Restart.Policy = "on-failure" }, 0},
		{"a variable", func(j *api.Job) { j.Env = map[string]string{"DAY": "2"} }, 3},
	}

	for kind, spec := range finishingJobs() {
		t.Run(kind, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
				c.Script(fake.Behaviour{Ends: true, RunFor: time.Second})
				c.Submit(c.Nodes[0], spec)
				c.Pass(time.Minute)

				for _, change := range changes {
					since := c.Now()
					change.edit(&spec)
					c.Put(c.Nodes[1], spec, api.WriteOptions{})
					c.Pass(time.Minute)
					c.WantStarts(since, change.starts, "after a change of "+change.what)
					c.Within(time.Second, "the job is complete", c.Nodes[2].JobState("work", api.JobComplete))
				}
			})
		})
	}
}

func TestCompletedWorkOutlivesItsNode(t *testing.T) {
	for kind, spec := range finishingJobs() {
		t.Run(kind, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
				c.Script(fake.Behaviour{Ends: true, RunFor: time.Second})
				c.Submit(c.Nodes[0], spec)
				c.Pass(time.Minute)
				owner := c.OwnerOf("work.0")
				other := c.Rest(owner)[0]

				c.Crash(owner)
				c.NoStarts(5*time.Minute, "while the node is down")
				owner.Start()
				c.NoStarts(5*time.Minute, "after the node has rebooted")
				c.Kill(owner)
				c.Pass(time.Minute)
				c.Did(other.Agent.RemoveNode(t.Context(), owner.Name, api.NodeRemoval{}))
				c.NoStarts(10*time.Minute, "after the node was removed")

				if spec.Type == api.BatchJob {
					c.StopJob(other, "work")
					c.Pass(time.Minute)
					c.Did(other.Agent.Restart(t.Context(), "work", api.WriteOptions{NoRun: true}))
					c.NoStarts(time.Minute, "after a stop and a start")
				}
				c.Within(time.Second, "the job is complete", other.JobState("work", api.JobComplete))
			})
		})
	}
}

// More memory lets the failed task of a batch job try again. A label does not, and neither change repeats the completed task.
func TestChangeRetriesOnlyFailedTasks(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		spec := peertest.Batch("work", 2)
		spec.MaxAttempts = 1
		c.Play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: true, RunFor: time.Second, ExitCode: s.Labels.Slot}
		})
		c.Submit(c.Nodes[0], spec)
		c.Pass(time.Minute)

		spec.Labels = map[string]string{"team": "data"}
		c.Put(c.Nodes[0], spec, api.WriteOptions{})
		c.NoStarts(time.Minute, "after a change of labels")

		c.Script(fake.Behaviour{Ends: true, RunFor: time.Second})
		since := c.Now()
		spec.Resources.Memory *= 2
		c.Put(c.Nodes[0], spec, api.WriteOptions{})
		c.Within(time.Minute, "the job is complete", c.Nodes[0].JobState("work", api.JobComplete))
		c.WantStarts(since, 1, "after a change of resources")
	})
}

func TestChangeLeavesRunningBatchTasksAlone(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{Ends: true, RunFor: 3 * time.Minute})
		spec := peertest.Batch("work", 2)
		c.Submit(c.Nodes[0], spec)
		c.Pass(time.Minute)

		spec.Resources.Memory *= 2
		c.Put(c.Nodes[0], spec, api.WriteOptions{})
		c.NoStarts(3*time.Minute, "after a change of resources")
		c.Within(time.Second, "the job is complete", c.Nodes[0].JobState("work", api.JobComplete))
	})
}

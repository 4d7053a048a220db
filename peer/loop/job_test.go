package loop_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// Restarting a job replaces its tasks one by one. Each new instance runs before the old one stops, so
// the job is never short of tasks.
func TestClusterUpdateRolls(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{StartTakes: 2 * time.Second, StopTakes: time.Second})
		c.Run(30*time.Second, peertest.Service("web", 6))
		begun := c.Now()
		c.Did(c.Nodes[1].Agent.Restart(t.Context(), "web", api.WriteOptions{}))
		took := c.Within(2*time.Minute, "all tasks were replaced",
			peertest.AllOf(c.StartsReach(begun, 6), c.Nodes[2].JobState("web", api.JobRunning), c.Settled))
		t.Logf("6 tasks updated in %v", took)
		c.WantStarts(begun, 6, "during the update")
		low, high, starting := c.Extremes("web", begun)
		if low < 6 || high > 7 || starting > 1 {
			t.Errorf("%d to %d copies ran, and %d were being started at once; want 6 or 7, and one start at a time", low, high, starting)
		}
		c.NoStarts(2*time.Minute, "after the update")
	})
}

// A batch task that succeeded is never run again, even if its node and the job's coordinator die.
func TestClusterBatchCompletesOnce(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{Ends: true, RunFor: 20 * time.Second})
		c.Submit(c.Nodes[0], peertest.Batch("calc", 4))
		c.Within(time.Minute, "the job is complete", c.Nodes[0].JobState("calc", api.JobComplete))
		c.Settle(10*time.Second, c.Nodes...)
		c.Crash(slices.Compact([]*peertest.Node{c.History()[0].Node, c.Coordinator(c.Nodes[0], "calc")})...)
		c.NoStarts(5*time.Minute, "after a node of the job and its coordinator died")
		c.RestartAll()
		c.Settle(time.Minute, c.Nodes...)
		c.NoStarts(10*time.Minute, "after the nodes returned")
		c.Within(time.Second, "the job is still complete", c.Nodes[4].JobState("calc", api.JobComplete))
	})
}

// A batch task whose node dies before it has finished runs again on another node.
func TestClusterBatchOwnerDies(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{Ends: true, RunFor: time.Minute})
		c.Submit(c.Nodes[0], peertest.Batch("calc", 1))
		c.Within(10*time.Second, "the task runs", c.Exactly(1, c.Nodes))
		time.Sleep(10 * time.Second)
		owner := c.Pick(func(n *peertest.Node) bool { return peertest.Runs("calc", n) > 0 })
		c.Crash(owner)
		asked := c.Rest(owner)[0]
		c.Within(2*time.Minute, "the job is complete", asked.JobState("calc", api.JobComplete))
		owner.Start()
		c.Settle(time.Minute, c.Nodes...)
		c.NoStarts(5*time.Minute, "after the nodes returned")
	})
}

// A task that cannot start is tried again after longer and longer pauses, and on other nodes. So a
// task that can start on only one node soon runs there.
func TestClusterFailingTask(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		bad := errors.New("no such program")
		for _, n := range c.Nodes {
			n.Engine.Script = func(s runtime.Spec) fake.Behaviour {
				if s.Labels.Job == "broken" || n != c.Nodes[3] && s.Labels.Job == "picky" {
					return fake.Behaviour{StartErr: bad}
				}
				return fake.Behaviour{}
			}
		}
		c.Submit(c.Nodes[0], peertest.Service("broken", 1))
		delete(c.Want, "broken")
		time.Sleep(30 * time.Minute)
		var at []time.Time
		var tried []string
		on := map[string]bool{}
		for _, h := range c.History() {
			if h.Event == fake.Starting {
				at = append(at, h.At)
				tried = append(tried, fmt.Sprintf("%s on %s", h.Labels.Task(), h.Node.Name))
				on[h.Node.Name] = true
			}
		}
		var pauses []time.Duration
		for i := range at[1:] {
			pauses = append(pauses, at[i+1].Sub(at[i]))
		}
		t.Logf("attempts: %v, with pauses of %v", tried, pauses)
		if len(pauses) < 8 || len(pauses) > 25 {
			t.Fatalf("%d attempts in 30 minutes, want 9 to 26: pauses %v", len(at), pauses)
		}
		for i := range pauses[4:] {
			if pauses[i+4] < pauses[i] && pauses[i] < 2*time.Minute {
				t.Errorf("the pauses do not grow: %v", pauses)
				break
			}
		}
		if last := pauses[len(pauses)-1]; last < 2*time.Minute || last > 6*time.Minute {
			t.Errorf("the last pause is %v, want 2 to 6 minutes", last)
		}
		if len(on) < 3 {
			t.Errorf("the task was tried only on %v, want at least 3 nodes", slices.Sorted(maps.Keys(on)))
		}
		c.Did(c.Nodes[1].Agent.Remove(t.Context(), "broken", api.WriteOptions{}))
		took := c.Run(2*time.Minute, peertest.Service("picky", 1))
		t.Logf("picky runs on the right node after %v: %v", took, c.Starts(time.Now().Add(-took-time.Second)))
	})
}

// A task whose process exits is first restarted on the same node.
func TestClusterRestartInPlace(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 3))
		begun := c.Now()
		n := c.Pick(func(n *peertest.Node) bool { return peertest.Runs("web", n) > 0 })
		h := n.Containers()[0]
		n.Engine.Kill(h.ID, 1)
		time.Sleep(500 * time.Millisecond)
		for _, at := range c.Nodes {
			task, err := at.Agent.Task(t.Context(), h.Labels.Task().String())
			if err != nil || task.State != api.Starting || task.PID != 0 || task.Restarts != 0 || task.FinishedAt == nil ||
				!strings.HasSuffix(task.Reason, ", restarting in 1s (1 of 3)") {
				t.Errorf("half a second after the exit, %s says about the task: %+v, %v", at.Name, task, err)
			}
			job, err := at.Agent.Job(t.Context(), "web")
			if err != nil || job.Status.State != api.JobDegraded || job.Status.Running != 2 ||
				job.Status.Reason != h.Labels.Task().Slot()+": "+task.Reason {
				t.Errorf("%s says about the job: %+v, %v", at.Name, job.Status, err)
			}
		}
		c.Settle(10*time.Second, c.Nodes...)
		task, err := n.Agent.Task(t.Context(), h.Labels.Task().String())
		if err != nil || task.State != api.Running || task.Restarts != 1 || task.FinishedAt != nil ||
			!strings.HasPrefix(task.Reason, "restarted in place: ") {
			t.Errorf("after the restart the task is %+v, %v", task, err)
		}
		if got := c.Starts(begun); len(got) != 1 || !strings.HasPrefix(got[0], h.Labels.Task().String()+" on "+n.Name) {
			t.Errorf("tasks started: %v, want %s on %s", got, h.Labels.Task(), n.Name)
		}
	})
}

// A job can be scaled up and down, stopped and restarted. Scaling does not restart the tasks that
// stay.
func TestClusterScaleStopRestart(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 3))
		zero := c.OwnerOf("web.0")
		id := zero.Containers()[0].ID
		for i, count := range []int{1, 3, 0, 2, 3} {
			c.Scale(c.Nodes[i], "web", count)
			took := c.Settle(30*time.Second, c.Nodes...)
			t.Logf("scaled to %d in %v", count, took)
			if count > 0 && i < 2 && !slices.ContainsFunc(zero.Containers(), func(h runtime.Container) bool { return h.ID == id }) {
				t.Errorf("scaling to %d restarted slot 0", count)
			}
		}
		c.StopJob(c.Nodes[1], "web")
		c.Within(30*time.Second, "all tasks have stopped", peertest.Running(0, "web", c.Nodes...))
		c.NoStarts(10*time.Minute, "while the job is stopped")
		c.Did(c.Nodes[2].Agent.Restart(t.Context(), "web", api.WriteOptions{}))
		c.Want["web"] = 3
		took := c.Settle(30*time.Second, c.Nodes...)
		t.Logf("the tasks run again after %v", took)
	})
}

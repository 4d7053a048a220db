package peer_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// Restarting a job replaces its tasks one by one. Each new instance runs before the old one stops, so
// the job is never short of tasks.
func TestClusterUpdateRolls(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.script(fake.Behaviour{StartTakes: 2 * time.Second, StopTakes: time.Second})
		c.run(30*time.Second, service("web", 6))
		begun := c.now()
		c.did(c.nodes[1].agent.Restart(t.Context(), "web", api.WriteOptions{}))
		took := c.within(2*time.Minute, "all tasks were replaced",
			allOf(c.startsReach(begun, 6), c.nodes[2].state("web", api.JobRunning), c.settled))
		t.Logf("6 tasks updated in %v", took)
		c.wantStarts(begun, 6, "during the update")
		low, high, starting := c.extremes("web", begun)
		if low < 6 || high > 7 || starting > 1 {
			t.Errorf("%d to %d copies ran, and %d were being started at once; want 6 or 7, and one start at a time", low, high, starting)
		}
		c.noStarts(2*time.Minute, "after the update")
	})
}

// extremes returns the lowest and the highest number of instances of job that ran at once since a
// time, and how many were being started at once at most.
func (c *cluster) extremes(job string, since time.Time) (low, high, starting int) {
	running, begun := map[string]bool{}, map[string]bool{}
	low = -1
	all := c.history()
	// At one instant, starts come last, since they are a reaction to the other events.
	slices.SortStableFunc(all, func(a, b happened) int {
		order := a.At.Compare(b.At)
		if order == 0 && (a.Event == fake.Starting) != (b.Event == fake.Starting) {
			order = 1
			if b.Event == fake.Starting {
				order = -1
			}
		}
		return order
	})
	for _, h := range all {
		if h.Labels.Job != job {
			continue
		}
		if !h.At.Before(since) && low < 0 {
			low, high = len(running), len(running)
		}
		id := h.node.name + h.ID
		switch h.Event {
		case fake.Starting:
			begun[id] = true
		case fake.Ran:
			delete(begun, id)
			running[id] = true
		case fake.Ended, fake.Gone:
			delete(begun, id)
			delete(running, id)
		}
		if !h.At.Before(since) {
			low, high, starting = min(low, len(running)), max(high, len(running)), max(starting, len(begun))
		}
	}
	return low, high, starting
}

// A batch task that succeeded is never run again, even if its node and the job's coordinator die.
func TestClusterBatchCompletesOnce(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.script(fake.Behaviour{Ends: true, RunFor: 20 * time.Second})
		c.submit(c.nodes[0], batch("calc", 4))
		c.within(time.Minute, "the job is complete", c.nodes[0].state("calc", api.JobComplete))
		c.settle(10*time.Second, c.nodes...)
		c.crash(slices.Compact([]*node{c.history()[0].node, c.coordinator(c.nodes[0], "calc")})...)
		c.noStarts(5*time.Minute, "after a node of the job and its coordinator died")
		c.restartAll()
		c.settle(time.Minute, c.nodes...)
		c.noStarts(10*time.Minute, "after the nodes returned")
		c.within(time.Second, "the job is still complete", c.nodes[4].state("calc", api.JobComplete))
	})
}

// A batch task whose node dies before it has finished runs again on another node.
func TestClusterBatchOwnerDies(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.script(fake.Behaviour{Ends: true, RunFor: time.Minute})
		c.submit(c.nodes[0], batch("calc", 1))
		c.within(10*time.Second, "the task runs", c.exactly(1, c.nodes))
		time.Sleep(10 * time.Second)
		owner := c.pick(func(n *node) bool { return runs("calc", n) > 0 })
		c.crash(owner)
		asked := c.rest(owner)[0]
		c.within(2*time.Minute, "the job is complete", asked.state("calc", api.JobComplete))
		owner.start(false)
		c.settle(time.Minute, c.nodes...)
		c.noStarts(5*time.Minute, "after the nodes returned")
	})
}

// A task that cannot start is tried again after longer and longer pauses, and on other nodes. So a
// task that can start on only one node soon runs there.
func TestClusterFailingTask(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		bad := errors.New("no such program")
		for _, n := range c.nodes {
			n.engine.Script = func(s runtime.Spec) fake.Behaviour {
				if s.Labels.Job == "broken" || n != c.nodes[3] && s.Labels.Job == "picky" {
					return fake.Behaviour{StartErr: bad}
				}
				return fake.Behaviour{}
			}
		}
		c.submit(c.nodes[0], service("broken", 1))
		delete(c.want, "broken")
		time.Sleep(30 * time.Minute)
		var at []time.Time
		var tried []string
		on := map[string]bool{}
		for _, h := range c.history() {
			if h.Event == fake.Starting {
				at = append(at, h.At)
				tried = append(tried, fmt.Sprintf("%s on %s", h.Labels.Task(), h.node.name))
				on[h.node.name] = true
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
		c.did(c.nodes[1].agent.Remove(t.Context(), "broken", api.WriteOptions{}))
		took := c.run(2*time.Minute, service("picky", 1))
		t.Logf("picky runs on the right node after %v: %v", took, c.starts(time.Now().Add(-took-time.Second)))
	})
}

// A task whose process exits is first restarted on the same node.
func TestClusterRestartInPlace(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(10*time.Second, service("web", 3))
		begun := c.now()
		n := c.pick(func(n *node) bool { return runs("web", n) > 0 })
		h := n.containers()[0]
		n.engine.Kill(h.ID, 1)
		time.Sleep(500 * time.Millisecond)
		for _, at := range c.nodes {
			task, err := at.agent.Task(t.Context(), h.Labels.Task().String())
			if err != nil || task.State != api.Starting || task.PID != 0 || task.Restarts != 0 || task.FinishedAt == nil ||
				!strings.HasSuffix(task.Reason, ", restarts in 1s (1 of 3)") {
				t.Errorf("half a second after the exit, %s says about the task: %+v, %v", at.name, task, err)
			}
			job, err := at.agent.Job(t.Context(), "web")
			if err != nil || job.Status.State != api.JobDegraded || job.Status.Running != 2 ||
				job.Status.Reason != h.Labels.Task().Slot()+": "+task.Reason {
				t.Errorf("%s says about the job: %+v, %v", at.name, job.Status, err)
			}
		}
		c.settle(10*time.Second, c.nodes...)
		task, err := n.agent.Task(t.Context(), h.Labels.Task().String())
		if err != nil || task.State != api.Running || task.Restarts != 1 || task.FinishedAt != nil ||
			!strings.HasPrefix(task.Reason, "restarted in place: ") {
			t.Errorf("after the restart the task is %+v, %v", task, err)
		}
		if got := c.starts(begun); len(got) != 1 || !strings.HasPrefix(got[0], h.Labels.Task().String()+" on "+n.name) {
			t.Errorf("tasks started: %v, want %s on %s", got, h.Labels.Task(), n.name)
		}
	})
}

// A job can be scaled up and down, stopped and restarted. Scaling does not restart the tasks that
// stay.
func TestClusterScaleStopRestart(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(10*time.Second, service("web", 3))
		zero := c.ownerOf("web.0")
		id := zero.containers()[0].ID
		for i, count := range []int{1, 3, 0, 2, 3} {
			c.scale(c.nodes[i], "web", count)
			took := c.settle(30*time.Second, c.nodes...)
			t.Logf("scaled to %d in %v", count, took)
			if count > 0 && i < 2 && !slices.ContainsFunc(zero.containers(), func(h runtime.Container) bool { return h.ID == id }) {
				t.Errorf("scaling to %d restarted slot 0", count)
			}
		}
		c.halt(c.nodes[1], "web")
		c.within(30*time.Second, "all tasks have stopped", running(0, "web", c.nodes...))
		c.noStarts(10*time.Minute, "while the job is stopped")
		c.did(c.nodes[2].agent.Restart(t.Context(), "web", api.WriteOptions{}))
		c.want["web"] = 3
		took := c.settle(30*time.Second, c.nodes...)
		t.Logf("the tasks run again after %v", took)
	})
}

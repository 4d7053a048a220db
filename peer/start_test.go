package peer_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A task that is restarted in place runs with the specification of its attempt, even if the job has
// changed since. So a template hash always stands for one specification.
func TestClusterRestartKeepsSpecification(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		var mu sync.Mutex
		ran, again := map[string]string{}, 0 // by template hash
		c.Play(func(s runtime.Spec) fake.Behaviour {
			mu.Lock()
			defer mu.Unlock()
			v := s.Env["V"]
			if was, known := ran[s.Labels.TemplateHash]; known && was != v {
				t.Errorf("%s starts version %s, but its template hash is that of version %s", s.Labels.Task(), v, was)
			} else if known {
				again++
			}
			ran[s.Labels.TemplateHash] = v
			if v == "2" {
				return fake.Behaviour{StartErr: errors.New("a bad release")}
			}
			return fake.Behaviour{}
		})
		j := peertest.Service("web", 3)
		j.Env["V"] = "1"
		c.Run(10*time.Second, j)

		j.Env["V"] = "2"
		c.Put(c.Nodes[1], j, api.WriteOptions{})
		time.Sleep(5 * time.Second)
		mu.Lock()
		again = 0
		mu.Unlock()
		old := c.Pick(func(n *peertest.Node) bool { return peertest.Runs("web", n) > 0 })
		for _, h := range old.Containers() {
			old.Engine.Kill(h.ID, 1)
		}
		time.Sleep(10 * time.Second)
		mu.Lock()
		if again == 0 {
			t.Error("no task was restarted after it ended")
		}
		mu.Unlock()

		j.Env["V"] = "1"
		c.Put(c.Nodes[2], j, api.WriteOptions{})
		c.Settle(time.Minute, c.Nodes...)
	})
}

// When a job is stopped while its tasks start, that does not count as a failure. So they start
// without a pause when the job is restarted.
func TestClusterCancelledStartIsNoFailure(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		var quick atomic.Bool
		c.Play(func(runtime.Spec) fake.Behaviour {
			if quick.Load() {
				return fake.Behaviour{}
			}
			return fake.Behaviour{StartTakes: time.Minute}
		})
		c.Submit(c.Nodes[0], peertest.Service("web", 12))
		time.Sleep(5 * time.Second)
		c.Did(c.Nodes[0].Agent.Stop(t.Context(), "web", api.WriteOptions{}))
		time.Sleep(5 * time.Second)
		quick.Store(true)
		c.Did(c.Nodes[0].Agent.Restart(t.Context(), "web", api.WriteOptions{}))
		c.Settle(5*time.Second, c.Nodes...)
	})
}

// All tasks of a job fail for a moment, because something that they need is away. A node counts
// that as one failure, so the pause before the next attempt stays short.
func TestClusterFailingTogether(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		var back atomic.Bool
		c.Play(func(runtime.Spec) fake.Behaviour {
			if back.Load() {
				return fake.Behaviour{}
			}
			return fake.Behaviour{StartErr: errors.New("no database")}
		})
		c.Submit(c.Nodes[0], peertest.Service("web", 24))
		time.Sleep(10 * time.Second)
		back.Store(true)
		took := c.Settle(45*time.Second, c.Nodes...)
		t.Logf("all tasks run %v after they could start again", took)
	})
}

// Any node can be asked to restart a task. The task's own node stops it, and starts it again as the
// same attempt. No other node replaces it meanwhile.
func TestClusterRestartOfATask(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{StartTakes: 3 * time.Second, StopTakes: 5 * time.Second, Output: []string{"one", "two"}})
		c.Run(20*time.Second, peertest.Service("web", 3))
		owner := c.OwnerOf("web.1")
		asked := c.Rest(owner)[0]
		read, end := c.FollowLogs(t.Context(), asked, api.LogOptions{Tail: 0}, "web.1")
		begun := c.Now()
		task, err := asked.Agent.RestartTask(t.Context(), "web.1", api.TaskRestart{})
		if err != nil || task.Attempt != "web.1@1" || task.State != api.Starting || task.Restarts != 1 ||
			task.Reason != "restarted in place: on request" {
			t.Fatalf("restarting web.1: %+v, %v", task, err)
		}
		c.Refused(api.NotRunning)(asked.Agent.RestartTask(t.Context(), "web.1@1", api.TaskRestart{}))
		c.Within(20*time.Second, "the task runs again", peertest.TaskIs([]*peertest.Node{asked}, "web.1", func(task api.Task) bool {
			return task.State == api.Running && task.Restarts == 1 && task.Epoch == 1 && task.StartedAt.After(begun)
		}))
		if got := c.Starts(begun); len(got) != 1 || !strings.HasPrefix(got[0], "web.1@1 on "+owner.Name) {
			t.Errorf("tasks started: %v, want one start of web.1@1", got)
		}
		if low, high, _ := c.Extremes("web", begun); low != 2 || high != 3 {
			t.Errorf("%d to %d copies ran, want 2 to 3", low, high)
		}
		c.Settle(10*time.Second, c.Nodes...)
		c.NoStarts(time.Minute, "after the restart")

		c.Refused(api.TaskNotFound)(asked.Agent.RestartTask(t.Context(), "web.7", api.TaskRestart{}))
		c.StopJob(asked, "web")
		c.Within(20*time.Second, "all tasks have stopped", peertest.Running(0, "web", c.Nodes...))
		c.Refused(api.NotRunning)(asked.Agent.RestartTask(t.Context(), "web.1", api.TaskRestart{}))
		select {
		case err := <-end:
			if got := strings.Join(strings.Fields(read()), " "); err != nil && !errors.Is(err, t.Context().Err()) || got != "one two" {
				t.Errorf("following its logs ended with %v after %q, want the lines of the second run", err, got)
			}
		case <-time.After(time.Minute):
			t.Error("following its logs did not end when the job was stopped")
		}
	})
}

// All nodes show the health of a task. A task that is not healthy any more is restarted where it
// is, and after three restarts it runs on another node. One that is not healthy yet goes on.
func TestClusterHealth(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(20*time.Second, peertest.Service("web", 1))
		owner := c.OwnerOf("web.0")
		events := c.ReplayOf(c.Rest(owner)[0])

		// is waits until all nodes say that the task on its owner has that health.
		is := func(health runtime.Health, report string) {
			t.Helper()
			task, err := owner.Agent.Task(t.Context(), "web.0")
			if err != nil || !owner.Engine.SetHealth(task.ContainerID, health, report) {
				t.Fatalf("the container of %+v does not run (%v)", task, err)
			}
			c.Within(10*time.Second, "all nodes say that it is "+string(health),
				peertest.TaskIs(c.Nodes, "web.0", func(task api.Task) bool {
					return task.Health == string(health) && task.HealthReport == report
				}))
		}
		is(runtime.HealthStarting, "")
		is(runtime.Healthy, "")
		if n, _ := c.Measured("orch_tasks_health", "healthy", c.Nodes...); n != 3 {
			t.Errorf("%v nodes count a healthy task, want 3", n)
		}
		for restart := range 4 {
			if restart > 0 {
				is(runtime.Unhealthy, "not yet")
				is(runtime.Healthy, "")
			}
			begun := c.Now()
			task, err := owner.Agent.Task(t.Context(), "web.0")
			if err != nil || task.Restarts != restart || !owner.Engine.SetHealth(task.ContainerID, runtime.Unhealthy, "GET :80/: 503") {
				t.Fatalf("before restart %d: %+v, %v", restart, task, err)
			}
			c.Within(time.Minute, "it runs again", func() string {
				task, err := c.Nodes[0].Agent.Task(t.Context(), "web.0")
				if err != nil || task.State != api.Running || !task.StartedAt.After(begun) {
					return fmt.Sprintf("%+v, %v", task, err)
				}
				if restart < 3 && !strings.Contains(task.Reason, "unhealthy: GET :80/: 503") {
					t.Errorf("after restart %d, the reason is %q, want that it was unhealthy", restart, task.Reason)
				}
				return ""
			})
			c.Settle(20*time.Second, c.Nodes...)
			if again := c.OwnerOf("web.0"); (again == owner) != (restart < 3) {
				t.Errorf("after %d restarts, the task of %s is on %s", restart, owner.Name, again.Name)
			}
		}
		if got, want := events.Has(api.EventTaskUnhealthy), "web.0@1 on "+owner.Name+": GET :80/: 503"; !slices.Contains(got, want) {
			t.Errorf("the events are %q, want %q", got, want)
		}
	})
}

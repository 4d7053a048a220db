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
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A task that is restarted in place runs with the specification of its attempt, even if the job has
// changed since. So a template hash always stands for one specification.
func TestClusterRestartKeepsSpecification(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		var mu sync.Mutex
		ran, again := map[string]string{}, 0 // by template hash
		c.play(func(s runtime.Spec) fake.Behaviour {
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
		j := service("web", 3)
		j.Env["V"] = "1"
		c.run(10*time.Second, j)

		j.Env["V"] = "2"
		c.put(c.nodes[1], j, api.WriteOptions{})
		time.Sleep(5 * time.Second)
		mu.Lock()
		again = 0
		mu.Unlock()
		old := c.pick(func(n *node) bool { return runs("web", n) > 0 })
		for _, h := range old.containers() {
			old.engine.Kill(h.ID, 1)
		}
		time.Sleep(10 * time.Second)
		if mu.Lock(); again == 0 {
			t.Error("no task was restarted after it ended")
		}
		mu.Unlock()

		j.Env["V"] = "1"
		c.put(c.nodes[2], j, api.WriteOptions{})
		c.settle(time.Minute, c.nodes...)
	})
}

// When a job is stopped while its tasks start, that does not count as a failure. So they start
// without a pause when the job is restarted.
func TestClusterCancelledStartIsNoFailure(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		var quick atomic.Bool
		c.play(func(runtime.Spec) fake.Behaviour {
			if quick.Load() {
				return fake.Behaviour{}
			}
			return fake.Behaviour{StartTakes: time.Minute}
		})
		c.submit(c.nodes[0], service("web", 12))
		time.Sleep(5 * time.Second)
		c.did(c.nodes[0].agent.Stop(t.Context(), "web", api.WriteOptions{}))
		time.Sleep(5 * time.Second)
		quick.Store(true)
		c.did(c.nodes[0].agent.Restart(t.Context(), "web", api.WriteOptions{}))
		c.settle(5*time.Second, c.nodes...)
	})
}

// All tasks of a job fail for a moment, because something that they need is away. A node counts
// that as one failure, so the pause before the next attempt stays short.
func TestClusterFailingTogether(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		var back atomic.Bool
		c.play(func(runtime.Spec) fake.Behaviour {
			if back.Load() {
				return fake.Behaviour{}
			}
			return fake.Behaviour{StartErr: errors.New("no database")}
		})
		c.submit(c.nodes[0], service("web", 24))
		time.Sleep(10 * time.Second)
		back.Store(true)
		took := c.settle(45*time.Second, c.nodes...)
		t.Logf("all tasks run %v after they could start again", took)
	})
}

// Any node can be asked to restart a task. The task's own node stops it, and starts it again as the
// same attempt. No other node replaces it meanwhile.
func TestClusterRestartOfATask(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.script(fake.Behaviour{StartTakes: 3 * time.Second, StopTakes: 5 * time.Second, Output: []string{"one", "two"}})
		c.run(20*time.Second, service("web", 3))
		owner := c.ownerOf("web.1")
		asked := c.rest(owner)[0]
		read, end := c.follow(t.Context(), asked, api.LogOptions{Tail: 0}, "web.1")
		begun := c.now()
		task, err := asked.agent.RestartTask(t.Context(), "web.1")
		if err != nil || task.Attempt != "web.1@1" || task.State != api.Starting || task.Restarts != 1 ||
			task.Reason != "restarted in place: asked to" {
			t.Fatalf("restarting web.1: %+v, %v", task, err)
		}
		c.refused(api.NotRunning)(asked.agent.RestartTask(t.Context(), "web.1@1"))
		c.within(20*time.Second, "the task runs again", taskIs([]*node{asked}, "web.1", func(task api.Task) bool {
			return task.State == api.Running && task.Restarts == 1 && task.Epoch == 1 && task.StartedAt.After(begun)
		}))
		if got := c.starts(begun); len(got) != 1 || !strings.HasPrefix(got[0], "web.1@1 on "+owner.name) {
			t.Errorf("tasks started: %v, want one start of web.1@1", got)
		}
		if low, high, _ := c.extremes("web", begun); low != 2 || high != 3 {
			t.Errorf("%d to %d copies ran, want 2 to 3", low, high)
		}
		c.settle(10*time.Second, c.nodes...)
		c.noStarts(time.Minute, "after the restart")

		c.refused(api.TaskNotFound)(asked.agent.RestartTask(t.Context(), "web.7"))
		c.halt(asked, "web")
		c.within(20*time.Second, "all tasks have stopped", running(0, "web", c.nodes...))
		c.refused(api.NotRunning)(asked.agent.RestartTask(t.Context(), "web.1"))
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
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(20*time.Second, service("web", 1))
		owner := c.ownerOf("web.0")
		events := c.replayOf(c.rest(owner)[0])

		// is waits until all nodes say that the task on its owner has that health.
		is := func(health runtime.Health, report string) {
			t.Helper()
			task, err := owner.agent.Task(t.Context(), "web.0")
			if err != nil || !owner.engine.SetHealth(task.ContainerID, health, report) {
				t.Fatalf("the container of %+v does not run (%v)", task, err)
			}
			c.within(10*time.Second, "all nodes say that it is "+string(health), taskIs(c.nodes, "web.0", func(task api.Task) bool {
				return task.Health == string(health) && task.HealthReport == report
			}))
		}
		is(runtime.HealthStarting, "")
		is(runtime.Healthy, "")
		if n, _ := c.measured("orch_tasks_health", "healthy", c.nodes...); n != 3 {
			t.Errorf("%v nodes count a healthy task, want 3", n)
		}
		for restart := range 4 {
			if restart > 0 {
				is(runtime.Unhealthy, "not yet")
				is(runtime.Healthy, "")
			}
			begun := c.now()
			task, err := owner.agent.Task(t.Context(), "web.0")
			if err != nil || task.Restarts != restart || !owner.engine.SetHealth(task.ContainerID, runtime.Unhealthy, "GET :80/: 503") {
				t.Fatalf("before restart %d: %+v, %v", restart, task, err)
			}
			c.within(time.Minute, "it runs again", func() string {
				task, err := c.nodes[0].agent.Task(t.Context(), "web.0")
				if err != nil || task.State != api.Running || !task.StartedAt.After(begun) {
					return fmt.Sprintf("%+v, %v", task, err)
				}
				if restart < 3 && !strings.Contains(task.Reason, "unhealthy: GET :80/: 503") {
					t.Errorf("after restart %d, the reason is %q, want that it was unhealthy", restart, task.Reason)
				}
				return ""
			})
			c.settle(20*time.Second, c.nodes...)
			if again := c.ownerOf("web.0"); (again == owner) != (restart < 3) {
				t.Errorf("after %d restarts, the task of %s is on %s", restart, owner.name, again.name)
			}
		}
		if got, want := events.has(api.EventTaskUnhealthy), "web.0@1 on "+owner.name+": GET :80/: 503"; !slices.Contains(got, want) {
			t.Errorf("the events are %q, want %q", got, want)
		}
	})
}

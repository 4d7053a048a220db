package peer_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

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

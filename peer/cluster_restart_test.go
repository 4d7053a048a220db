package peer_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/fake"
)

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
		if err != nil || task.Attempt != "web.1@1" || task.State != api.Starting || task.Restarts != 1 || task.Reason != "restarted in place: asked to" {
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

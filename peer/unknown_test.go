package peer_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// After a power cut, the machine of a task stays off. The others have its last record, which says that the task runs.
// They say that they do not know, and whoever waits for the job does so until the task runs elsewhere.
func TestClusterDoesNotKnowAfterAStart(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(10*time.Second, service("web", 1))
		c.pass(5 * time.Second)
		off := c.ownerOf("web.0")
		rest := c.rest(off)
		c.crash(c.nodes...)
		for _, n := range rest {
			n.start(false)
		}
		c.within(20*time.Second, "the others are ready", ready(rest))
		c.holds("the task is unknown", allOf(
			taskIs(rest, "web.0", func(t api.Task) bool {
				return t.State == api.Running && strings.HasPrefix(t.Unknown, "node "+off.name+" is away")
			}),
			jobIs(rest, "web", func(j api.Job) bool { return j.Status.State == api.JobDegraded && j.Status.Running == 0 }),
		))
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		if _, reached, err := rest[0].agent.WaitJob(ctx, "web", api.GoalRunning); !reached || err != nil {
			t.Fatalf("the wait ended with %t, %v; want that the job runs", reached, err)
		}
		c.holds("the task runs when the wait ends", running(1, "web", rest...))
		off.start(false)
		c.settle(time.Minute, c.nodes...)
	})
}

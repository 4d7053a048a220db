package requests_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// After a power cut, the machine of a task stays off. The others have its last record, which says that the task runs.
// They say that they do not know, and whoever waits for the job does so until the task runs elsewhere.
func TestClusterDoesNotKnowAfterAStart(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 1))
		c.Pass(5 * time.Second)
		off := c.OwnerOf("web.0")
		rest := c.Rest(off)
		c.Crash(c.Nodes...)
		for _, n := range rest {
			n.Start()
		}
		c.Within(20*time.Second, "the others are ready", peertest.Ready(rest))
		c.Holds("the task is unknown", peertest.AllOf(
			peertest.TaskIs(rest, "web.0", func(t api.Task) bool {
				return t.State == api.Running && strings.HasPrefix(t.Unknown, "node "+off.Name+" is unreachable")
			}),
			peertest.JobIs(rest, "web", func(j api.Job) bool { return j.Status.State == api.JobDegraded && j.Status.Running == 0 }),
		))
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		if _, reached, err := rest[0].Agent.WaitJob(ctx, "web", api.GoalRunning); !reached || err != nil {
			t.Fatalf("the wait ended with %t, %v; want that the job runs", reached, err)
		}
		c.Holds("the task runs when the wait ends", peertest.Running(1, "web", rest...))
		off.Start()
		c.Settle(time.Minute, c.Nodes...)
	})
}

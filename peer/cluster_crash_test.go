package peer_test

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// The logs of a task that crashes again and again can be read at any moment: while it is placed, starts, runs,
// or waits for the next start. Once it has written something, there is always something to read.
func TestClusterLogsOfACrashingTask(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{StartTakes: time.Second, Ends: true, RunFor: 300 * time.Millisecond, ExitCode: 1, Output: []string{s.Labels.Task().String()}}
		})
		web := service("web", 1)
		c.did(c.nodes[0].agent.Submit(t.Context(), web, api.WriteOptions{}))
		written, read := map[string]bool{}, map[string]bool{} // by nodes, which hear of a start one after the other; by lines
		for range 1200 {
			for _, n := range c.nodes {
				lines, _, err := c.logs(n, api.LogOptions{Tail: -1}, "web")
				if err != nil && api.CodeOf(err) != api.JobNotFound || written[n.name] && len(lines) == 0 {
					t.Fatalf("at %s, %s answers %q, %v; want the lines of the last attempt that ran", clock(c.now()), n.name, lines, err)
				}
				written[n.name] = written[n.name] || len(lines) > 0
				for _, line := range slices.Compact(lines) {
					read[line] = true
				}
			}
			c.pass(50 * time.Millisecond)
		}
		if len(read) < 3 {
			t.Errorf("the logs of %d attempts were read, want some", len(read))
		}
		c.did(c.nodes[0].agent.Remove(t.Context(), "web", api.WriteOptions{}))
	})
}

package peer_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// A lab often has a dead node, which must not hide the advice for a cluster without Docker.
func TestAdviceWithoutDockerBesideADeadNode(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
		c.Kill(c.Nodes[2])
		c.Pass(time.Minute)
		c.Submit(c.Nodes[0], peertest.Container("web", "nginx", 1))
		c.Pass(time.Minute)

		tasks, err := c.Nodes[0].Agent.Tasks(t.Context(), api.TaskFilter{Job: "web"})
		testkit.Must(t, err)
		for _, want := range []string{c.Nodes[2].Name + ": failed", "orch run --driver process COMMAND"} {
			if got := tasks[0].Reason; !strings.Contains(got, want) {
				t.Errorf("got the reason %q, want %q in it", got, want)
			}
		}
	})
}

package loop_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A task has failed for so long that its pauses take minutes, and every node sits out. A write to its job has it tried
// at once, also if the write leaves its template as it is.
func TestClusterWriteEndsThePauses(t *testing.T) {
	for _, how := range []string{"restart", "stop and start", "label"} {
		t.Run(how, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
				var mended atomic.Bool
				c.Play(func(runtime.Spec) fake.Behaviour {
					return fake.Behaviour{Ends: !mended.Load(), RunFor: time.Second, ExitCode: 1}
				})
				web, asked := peertest.Service("web", 1), c.Nodes[0].Agent
				c.Did(asked.Submit(t.Context(), web, api.WriteOptions{}))
				c.Within(20*time.Minute, "it has failed often", peertest.TaskIs(c.Nodes, "web.0", func(t api.Task) bool {
					return t.State == api.Failed && t.Failures >= 7
				}))
				c.Pass(time.Second)
				mended.Store(true)
				switch how {
				case "label":
					web.Labels = map[string]string{"a": "b"}
					c.Did(asked.Put(t.Context(), web, api.WriteOptions{}))
				case "stop and start":
					c.Did(asked.Stop(t.Context(), "web", api.WriteOptions{}))
					fallthrough
				default:
					c.Did(asked.Restart(t.Context(), "web", api.WriteOptions{}))
				}
				c.Want["web"] = 1
				c.Settle(10*time.Second, c.Nodes...)
			})
		})
	}
}

package peer_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A task has failed for so long that its pauses take minutes, and every node sits out. A write to its job has it tried
// at once, also if the write leaves its template as it is.
func TestClusterWriteEndsThePauses(t *testing.T) {
	for _, how := range []string{"restart", "stop and start", "label"} {
		t.Run(how, func(t *testing.T) {
			inCluster(t, 2, eightCPUs, func(t *testing.T, c *cluster) {
				var mended atomic.Bool
				c.play(func(runtime.Spec) fake.Behaviour {
					return fake.Behaviour{Ends: !mended.Load(), RunFor: time.Second, ExitCode: 1}
				})
				web, asked := service("web", 1), c.nodes[0].agent
				c.did(asked.Submit(t.Context(), web, api.WriteOptions{}))
				c.within(20*time.Minute, "it has failed often", taskIs(c.nodes, "web.0", func(t api.Task) bool {
					return t.State == api.Failed && t.Failures >= 7
				}))
				c.pass(time.Second)
				mended.Store(true)
				switch how {
				case "label":
					web.Labels = map[string]string{"a": "b"}
					c.did(asked.Put(t.Context(), web, api.WriteOptions{}))
				case "stop and start":
					c.did(asked.Stop(t.Context(), "web", api.WriteOptions{}))
					fallthrough
				default:
					c.did(asked.Restart(t.Context(), "web", api.WriteOptions{}))
				}
				c.want["web"] = 1
				c.settle(10*time.Second, c.nodes...)
			})
		})
	}
}

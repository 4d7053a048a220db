package peer_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A new version of a task cannot start. Every node then reports that the old copy still runs, and
// where, until that copy ends too.
func TestClusterSaysWhatServes(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.play(func(s runtime.Spec) fake.Behaviour {
			if s.Labels.Epoch > 1 {
				return fake.Behaviour{StartErr: errors.New("no such program")}
			}
			return fake.Behaviour{}
		})
		says := func(what string, want api.Status, serves string) {
			t.Helper()
			c.within(30*time.Second, what, allOf(
				taskIs(c.nodes, "web.0", func(task api.Task) bool {
					s := task.Serving
					if s == nil {
						return serves == ""
					}
					return s.Attempt+" on "+s.NodeName == serves && (task.State.Live() || strings.HasSuffix(task.Reason, "no such program; web.0@1 still runs on "+s.NodeName))
				}),
				jobIs(c.nodes, "web", func(j api.Job) bool {
					return j.Status.State == want.State && j.Status.Running == want.Running && strings.Contains(j.Status.Reason, "no such program")
				}),
			))
		}
		j := service("web", 1)
		j.Update.FailureAction = api.FailurePause
		c.run(30*time.Second, j)
		owner := c.ownerOf("web.0")
		old := owner.containers()[0]
		j.Command = []string{"other"}
		c.did(c.nodes[1].agent.Put(t.Context(), j, api.WriteOptions{}))
		delete(c.want, "web")
		says("all nodes report the old copy", api.Status{State: api.JobUpdating, Running: 1}, "web.0@1 on "+owner.name)
		time.Sleep(10 * time.Minute) // during which many starts fail
		says("all nodes still report the old copy", api.Status{State: api.JobUpdating, Running: 1}, "web.0@1 on "+owner.name)
		if !slices.ContainsFunc(owner.containers(), func(h runtime.Container) bool { return h.ID == old.ID && h.State == runtime.Running }) {
			t.Errorf("the old copy %s does not run any more", old.ID)
		}
		owner.engine.Kill(old.ID, 1)
		says("all nodes report that no copy runs", api.Status{State: api.JobFailed}, "")
	})
}

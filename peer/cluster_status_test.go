package peer_test

import (
	"errors"
	"fmt"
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
			c.within(30*time.Second, what, func() string {
				for _, n := range c.nodes {
					task, err := n.agent.Task(t.Context(), "web.0")
					job, errJob := n.agent.Job(t.Context(), "web")
					if err := errors.Join(err, errJob); err != nil {
						return err.Error()
					}
					got := ""
					if s := task.Serving; s != nil {
						got = s.Attempt + " on " + s.NodeName
					}
					if got != serves || serves != "" && !task.State.Live() && !strings.HasSuffix(task.Reason, "no such program; web.0@1 still runs on "+strings.TrimPrefix(serves, "web.0@1 on ")) {
						return fmt.Sprintf("%s says that %q still runs, with the reason %q; want %q", n.name, got, task.Reason, serves)
					}
					if s := *job.Status; s.State != want.State || s.Running != want.Running || !strings.Contains(s.Reason, "no such program") {
						return fmt.Sprintf("%s says about the job %+v, want %+v", n.name, s, want)
					}
				}
				return ""
			})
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

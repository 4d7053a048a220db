package requests_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

func TestWriteRefusesOutdatedDirectory(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		job := peertest.Service("db", 1)
		job.Driver, job.Image = "docker", "db"
		var options api.WriteOptions
		put := func() string {
			written, err := c.Nodes[0].Agent.Put(t.Context(), job, options)
			testkit.Must(t, err)
			for _, warning := range written.Warnings {
				if warning.Code.IsRefusal() {
					return warning.Detail
				}
			}
			return ""
		}

		job.Constraints = []string{"node.hostname==n1"}
		job.Volumes = []api.Volume{{Type: "bind", Source: "/srv/db", Target: "/data"}}
		if got := put(); got != "" {
			t.Errorf("a new job: got %q, want no warning", got)
		}
		c.Within(time.Minute, "the task runs", peertest.TaskIs(c.Nodes, "db.0", api.Task.Runs))

		job.Constraints = []string{"node.hostname==n0"}
		bind := map[string]string{"type": "none", "o": "bind", "device": "/srv/db"}
		job.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/data", Options: bind}}
		c.Refused(api.OtherData)(c.Nodes[0].Agent.Plan(t.Context(), job, false, options))
		c.Refused(api.OtherData)(c.Nodes[0].Agent.Put(t.Context(), job, options))

		options.Accept = api.Risks(api.WarnOtherData)
		if got, want := put(), "the newest data of /srv/db is on node n1"; !strings.Contains(got, want) {
			t.Errorf("the same path on another node: got %q, want %q", got, want)
		}

		options.Accept = ""
		job.Env = map[string]string{"A": "b"}
		if got := put(); got != "" {
			t.Errorf("unchanged mounts: got %q, want no warning", got)
		}
	})
}

package peer_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// These tests make changes on both sides of a partition. The majority's must stand.

// versioned returns a copy of the job with another task template.
func versioned(job api.Job, version string) api.Job {
	job.Env = map[string]string{"VERSION": version}
	return job
}

// changeWeb makes a sequence of changes to the service "web", such as "scale remove put". A put sets the version to the node's name.
func changeWeb(c *peertest.Cluster, n *peertest.Node, changes string) {
	c.T.Helper()
	for i, change := range strings.Fields(changes) {
		switch change {
		case "put":
			c.Put(n, versioned(peertest.Service("web", 3), n.Name), api.WriteOptions{})
		case "scale":
			c.Scale(n, "web", 4+i)
		case "stop":
			c.StopJob(n, "web")
		case "remove":
			c.RemoveJob(n, "web")
		}
	}
}

// describeJob returns the version and the state of a job as a node reports them, or the code of its error.
func describeJob(n *peertest.Node, name string) string {
	job, err := n.Agent.Job(n.Cluster.T.Context(), name)
	if err != nil {
		return string(api.CodeOf(err))
	}
	return fmt.Sprintf("version %s, %d replicas, stopped: %t", job.Env["VERSION"], job.Replicas, job.Status.State == api.JobStopped)
}

// awaitOnAll waits until read returns want for every node.
func awaitOnAll(c *peertest.Cluster, want string, read func(*peertest.Node) string) {
	c.T.Helper()
	isEverywhere := peertest.OnEach(c.Nodes, func(n *peertest.Node) string {
		return peertest.Is(func() string { return read(n) }, want)()
	})
	c.Within(2*time.Minute, "all nodes have the same change", isEverywhere)
	c.Pass(time.Minute)
	c.Holds("the change stays", isEverywhere)
}

func TestMajorityChangeWins(t *testing.T) {
	for _, tt := range []struct {
		majority, minority string
		after              time.Duration // from the partition to the first change
	}{
		{"put", "scale scale", time.Minute},
		{"put", "scale scale", 0},
		{"stop", "put scale scale", 0},
		{"put", "remove", time.Minute},
		{"put", "remove put scale", time.Minute},
		{"scale", "remove put remove", 0},
		{"remove", "remove put", time.Minute},
	} {
		t.Run(fmt.Sprintf("%s against %s after %v", tt.majority, tt.minority, tt.after), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
				c.Run(10*time.Second, peertest.Service("web", 3))

				// The first arbiter is in the minority, so that the lookup alone would mislead both sides.
				minority := c.Coordinator(c.Nodes[0], "web")
				rest := c.Rest(minority)
				c.Split([]*peertest.Node{minority, rest[0]})
				c.Pass(tt.after)

				changeWeb(c, rest[1], tt.majority)
				want := describeJob(rest[1], "web")
				tasks, isWanted := c.Want["web"]
				changeWeb(c, minority, tt.minority)
				c.Pass(time.Minute)

				c.Heal()
				delete(c.Want, "web")
				if isWanted {
					c.Want["web"] = tasks
				}
				awaitOnAll(c, want, func(n *peertest.Node) string { return describeJob(n, "web") })
				c.Settle(time.Minute, c.Nodes...)

				alerts, err := minority.Agent.Alerts(t.Context())
				isReported := slices.ContainsFunc(alerts, func(a api.Alert) bool { return a.Kind == api.AlertChangeLost })
				if tt.majority == "put" && !isReported {
					t.Errorf("got the alerts %v (%v), want change_lost", alerts, err)
				}
			})
		})
	}
}

func TestMinorityChangeOnTopStands(t *testing.T) {
	for _, changes := range []string{"scale", "remove", "remove put"} {
		t.Run(changes, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
				c.Run(10*time.Second, peertest.Service("web", 3))
				changeWeb(c, c.Nodes[1], "put scale")
				c.Settle(2*time.Minute, c.Nodes...)
				minority, _ := c.CutOff(1)

				changeWeb(c, minority[0], changes)
				want := describeJob(minority[0], "web")
				c.Heal()
				awaitOnAll(c, want, func(n *peertest.Node) string { return describeJob(n, "web") })
				c.Settle(time.Minute, c.Nodes...)
			})
		})
	}
}

func TestMajorityChangeWinsAcrossScheduledRuns(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		report := peertest.Batch("report", 1)
		report.Schedule = "* * * * *"
		c.Submit(c.Nodes[0], report)
		c.Pass(90 * time.Second)
		c.Split(c.Nodes[:1])

		c.Put(c.Nodes[1], versioned(report, "majority"), api.WriteOptions{})
		want := describeJob(c.Nodes[1], "report")
		c.Pass(90 * time.Second)
		c.Put(c.Nodes[0], versioned(report, "minority"), api.WriteOptions{})
		c.Did(c.Nodes[0].Agent.Restart(t.Context(), "report", api.WriteOptions{}))

		c.Heal()
		awaitOnAll(c, want, func(n *peertest.Node) string { return describeJob(n, "report") })
	})
}

func TestMajoritySecretsAndSettingsWin(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		ctx, minority, majority := t.Context(), c.Nodes[0].Agent, c.Nodes[1].Agent
		set := func(a *peertest.Agent, name, value string) {
			c.Did(a.SetSecret(ctx, name, []byte(value), api.SecretOptions{}))
		}
		for _, name := range []string{"changed", "removed", "recreated"} {
			set(majority, name, "first")
		}
		c.CutOff(1)

		names := []string{"changed", "removed", "recreated", "new"}
		for _, name := range names {
			set(majority, name, "the majority's value")
		}
		c.Did(majority.SetRequestLogSettings(ctx, api.RequestLogSettings{Mode: api.RequestLogOff}))

		c.Pass(time.Second)
		set(minority, "changed", "second")
		set(minority, "changed", "third")
		c.Did(minority.RemoveSecret(ctx, "removed"))
		c.Did(minority.RemoveSecret(ctx, "recreated"))
		set(minority, "recreated", "second")
		set(minority, "new", "second")
		c.Did(minority.SetRequestLogSettings(ctx, api.RequestLogSettings{Mode: api.RequestLogWithQueries}))

		read := func(n *peertest.Node) (state string) {
			for _, name := range names {
				secret, _ := n.Agent.Secret(ctx, name)
				state += fmt.Sprintf("%s: %d bytes, ", name, secret.Size)
			}
			settings, _ := n.Agent.RequestLogSettings(ctx)
			return fmt.Sprintf("%srequest log: %s", state, settings.Mode)
		}
		want := read(c.Nodes[1])
		c.Heal()
		awaitOnAll(c, want, read)
	})
}

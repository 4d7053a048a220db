package peer_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
)

// These tests have nodes whose hosts offer less than the others do.

const noNetworkCause = "the engine is peculiar"

// networklessDriver is a driver that cannot open a task network.
type networklessDriver struct {
	runtime.Driver
	kind error
}

func (d networklessDriver) OpenNetwork(context.Context) (runtime.Gateway, error) {
	return nil, fmt.Errorf("%w: %s", d.kind, noNetworkCause)
}

func (d networklessDriver) CanFilter() error                              { return d.kind }
func (networklessDriver) SetFilter(context.Context, runtime.Filter) error { return nil }
func (networklessDriver) RemoveNetwork(context.Context) error             { return nil }
func (networklessDriver) Resolvers() []string                             { return nil }

// withNetworkless runs the job "old" on each of three nodes. It then restarts the last one as the largest node, without a task network.
func withNetworkless(t *testing.T, kind error, test func(*testing.T, *peertest.Cluster, *peertest.Node)) {
	peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker", Tunnels: true}, func(t *testing.T, c *peertest.Cluster) {
		// In an isolated cluster, the node would run no containers.
		c.Did(c.Nodes[0].Agent.SetIsolation(t.Context(), api.Isolation{Isolated: new(false)}))

		old := peertest.Container("old", "old", 3)
		old.MaxPerNode = 1
		c.Run(time.Minute, old)

		lacking := c.Nodes[2]
		lacking.Capacity.CPUs *= 2
		c.Reconfigure(func(n *peertest.Node, cfg *peer.Config) {
			if n == lacking {
				cfg.Drivers[0] = networklessDriver{cfg.Drivers[0], kind}
			}
		})
		c.NoStarts(3*time.Minute, "the node keeps its task")
		test(t, c, lacking)
	})
}

// alertsOfKind returns the alerts of one kind that the first node lists.
func alertsOfKind(c *peertest.Cluster, kind api.AlertKind) []api.Alert {
	all, err := c.Nodes[0].Agent.Alerts(c.T.Context())
	testkit.Must(c.T, err)
	return slices.DeleteFunc(slices.Clone(all), func(alert api.Alert) bool { return alert.Kind != kind })
}

func hasAlertsOfKind(c *peertest.Cluster, kind api.AlertKind, want int) func() string {
	return peertest.Is(func() int { return len(alertsOfKind(c, kind)) }, want)
}

func TestNoTaskNetworkIsReported(t *testing.T) {
	for name, kind := range map[string]error{"no network": runtime.ErrNoNetwork, "no gateway": runtime.ErrNoGateway} {
		t.Run(name, func(t *testing.T) {
			withNetworkless(t, kind, func(t *testing.T, c *peertest.Cluster, lacking *peertest.Node) {
				c.Holds("the node has the cause", peertest.NodeIs(c.Nodes, lacking.Name, func(n api.Node) bool {
					return n.Status == api.NodeReady && strings.HasSuffix(n.NoTaskNetwork, noNetworkCause)
				}))

				service, err := c.Nodes[0].Agent.NamedService(t.Context(), "old")
				testkit.Must(t, err)
				for _, task := range service.Tasks {
					if got, want := strings.Contains(task.Reason, "no task network"), task.Node == lacking.ID; got != want {
						t.Errorf("the task on %s has the reason %q; want the network named: %v", task.NodeName, task.Reason, want)
					}
				}

				got := alertsOfKind(c, api.AlertNoTaskNetwork)
				if len(got) != 1 || got[0].Node != lacking.Name || !strings.Contains(got[0].Message, noNetworkCause) {
					t.Fatalf("got %+v, want one alert about %s with the cause", got, lacking.Name)
				}

				c.Did(c.Nodes[1].Agent.DismissAlerts(t.Context(), api.Dismissal{IDs: []string{got[0].ID}}))
				c.Restart(lacking)
				c.Pass(2 * time.Minute)
				c.Holds("the alert stays dismissed", hasAlertsOfKind(c, api.AlertNoTaskNetwork, 0))
			})
		})
	}
}

func TestWriteWarnsOfNoTaskNetwork(t *testing.T) {
	withNetworkless(t, runtime.ErrNoNetwork, func(t *testing.T, c *peertest.Cluster, lacking *peertest.Node) {
		pinned := []string{"node.name==" + lacking.Name}
		for name, test := range map[string]struct {
			edit func(*api.Job)
			want int
		}{
			"free":   {func(*api.Job) {}, 0},
			"pinned": {func(j *api.Job) { j.Constraints = pinned }, 1},
			"global": {func(j *api.Job) { j.Type = api.GlobalJob }, 1},
			"batch":  {func(j *api.Job) { j.Constraints, j.Type = pinned, api.BatchJob }, 0},
			"host":   {func(j *api.Job) { j.Constraints, j.HostNamespaces = pinned, []string{"network"} }, 0},
		} {
			job := peertest.Container(name, "app", 1)
			test.edit(&job)
			written, err := c.Nodes[0].Agent.Submit(t.Context(), job, api.WriteOptions{})
			testkit.Must(t, err)

			got := slices.DeleteFunc(written.Warnings, func(w api.Warning) bool {
				return w.Code != api.WarnNoTaskNetwork || !strings.HasSuffix(w.Detail, noNetworkCause)
			})
			if len(got) != test.want {
				t.Errorf("%s: got %v, want %d warnings with the cause", name, got, test.want)
			}
		}
	})
}

func TestNoTaskNetworkRanksLast(t *testing.T) {
	withNetworkless(t, runtime.ErrNoNetwork, func(_ *testing.T, c *peertest.Cluster, lacking *peertest.Node) {
		c.Run(time.Minute, peertest.Container("web", "web", 3))
		c.Holds("the service prefers the other nodes", peertest.Running(0, "web", lacking))
		c.NoStarts(15*time.Minute, "no task moves there later")

		c.Scale(c.Nodes[0], "web", 16)
		c.Settle(time.Minute, c.Nodes...)
		c.Holds("the node takes what does not fit elsewhere", peertest.Running(2, "web", lacking))
	})
}

func TestShrunkenNodeKeepsItsTasks(t *testing.T) {
	for name, capacity := range map[string]api.Resources{"memory": {CPUs: 8000, Memory: 128 << 20}, "CPUs": {CPUs: 2000, Memory: 8 << 30}} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 2, OwnOracle: true}, func(_ *testing.T, c *peertest.Cluster) {
				web := peertest.Service("web", 6)
				web.MaxPerNode = 3
				c.Run(time.Minute, web)

				small := c.Nodes[1]
				small.Capacity = capacity
				c.Restart(small)
				c.NoStarts(3*time.Minute, "after the node has shrunk")
				c.Holds("its tasks run", peertest.Running(3, "web", small))
				c.Holds("it says so", hasAlertsOfKind(c, api.AlertOverCapacity, 1))

				c.Submit(small, peertest.Service("api", 2))
				c.Within(time.Minute, "new tasks run elsewhere", peertest.Running(2, "api", c.Nodes[0]))

				c.Scale(small, "web", 2)
				c.Within(3*time.Minute, "the alert ends", hasAlertsOfKind(c, api.AlertOverCapacity, 0))
			})
		})
	}
}

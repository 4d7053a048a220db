package commands_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
)

var errNotRoot = errors.New("the agent must run as root")

// An unfilteredDriver runs containers, but cannot filter their traffic.
type unfilteredDriver struct {
	runtime.Driver
	prediction error // nil if the obstacle shows only when the network is opened
}

func (d unfilteredDriver) PredictFilter(context.Context) error { return d.prediction }
func (unfilteredDriver) CanFilter() error                      { return errNotRoot }
func (unfilteredDriver) RemoveNetwork(context.Context) error   { return nil }
func (unfilteredDriver) Resolvers() []string                   { return nil }

func (unfilteredDriver) OpenNetwork(context.Context) (runtime.Gateway, error) {
	return nil, runtime.ErrNoNetwork
}

func (unfilteredDriver) SetFilter(_ context.Context, want runtime.Filter) error {
	if want.Isolated {
		return errNotRoot
	}
	return nil
}

// A filteringDriver accepts every filter.
type filteringDriver struct{ unfilteredDriver }

func (filteringDriver) CanFilter() error                                { return nil }
func (filteringDriver) SetFilter(context.Context, runtime.Filter) error { return nil }

func withoutFilter(prediction error) func(*peer.Config) {
	return func(cfg *peer.Config) { cfg.Drivers[0] = unfilteredDriver{cfg.Drivers[0], prediction} }
}

// onNewCluster runs a test on a new cluster of one node, which has that configuration.
func onNewCluster(t *testing.T, configure func(*peer.Config), test func(*testing.T, *operator)) {
	peertest.Test(t, peertest.Options{Driver: "docker", Tunnels: true, OwnOracle: true}, func(t *testing.T, c *peertest.Cluster) {
		first := c.Add(peertest.EightCPUs)
		first.Configure = configure
		first.StartFresh()
		c.Settle(time.Minute, first)
		test(t, &operator{c, first})
	})
}

// addNode adds a node with that configuration, and waits until it is ready.
func (o *operator) addNode(configure func(*peer.Config)) *peertest.Node {
	node := o.Add(peertest.EightCPUs)
	node.Configure = configure
	node.Start()
	o.Within(time.Minute, "the new node is ready", peertest.Ready(o.Nodes))
	return node
}

func TestFirstNodeThatCannotFilter(t *testing.T) {
	const isolate, open = "orch network isolate", "orch network open"
	const plain = "services: {web: {image: v1}}"
	const separated = "{services: {web: {image: v1, networks: [front]}, db: {image: v1, networks: [back]}}, networks: {front: {}, back: {}}}"
	const internal = "{services: {db: {image: v1, networks: [back]}}, networks: {back: {internal: true}}}"
	const withFile = "{services: {web: {image: v1, configs: [page]}}, configs: {page: {content: hello}}}"

	for name, prediction := range map[string]error{"predicted": errNotRoot, "found later": nil} {
		t.Run(name, func(t *testing.T) {
			onNewCluster(t, withoutFilter(prediction), func(t *testing.T, o *operator) {
				o.orch("network ls", exit.Done, "the cluster is open", isolate, open)
				o.orch("deploy -d -p shop "+clitest.Save(t, internal), exit.Refused, "only internal networks", "nothing was changed")
				o.orch("run -d --name tool v1", exit.Done)
				o.orch("deploy -d -p shop "+clitest.Save(t, separated), exit.Done, "the networks of shop are not enforced")
				o.orch("run -d --name other v1", exit.Done)
				o.Within(time.Minute, "the containers run", peertest.Running(1, "shop-db", o.node))

				for _, flags := range []string{"-d", "--dry-run"} {
					o.orch("deploy "+flags+" -p blog "+clitest.Save(t, withFile), exit.Refused, "project blog", isolate, open)
				}
				o.orch("update -d tool --network back -l orch.internal-networks=back", exit.Refused, "job tool has only internal networks")
				o.orch("run -d --name mark --network side,out -l orch.internal-networks=side v1", exit.Done)
				o.orch("stop mark", exit.Done)
				o.orch("update -d tool --network side", exit.Done)
				o.orch("restart -d mark", exit.Refused, "job tool has only internal networks")

				job := peertest.Container("blog-web", "v1", 1)
				job.Labels = map[string]string{api.LabelProject: "blog"}
				o.Refused(api.NeedsIsolation, "project blog")(o.node.Agent.Submit(t.Context(), job, api.WriteOptions{}))
				if got := o.orch("secret ls", exit.Done).Out + o.orch("jobs", exit.Done).Out; strings.Contains(got, "blog") {
					t.Errorf("got\n%swant nothing of the refused project", got)
				}

				// With jobs, gaining the right to filter is no choice.
				o.node.Configure = nil
				o.Restart(o.node)
				o.Within(time.Minute, "the node is ready", peertest.Ready(o.Nodes))
				o.orch("deploy -d -p blog "+clitest.Save(t, plain), exit.Refused)

				o.orch("network open", exit.Done)
				o.orch("deploy -d -p blog "+clitest.Save(t, internal), exit.Done)
			})
		})
	}
}

func TestLaterNodesKeepTheClustersIsolation(t *testing.T) {
	wantsOpen := func(cfg *peer.Config) { cfg.OpenNetworks = true }
	for mode, configs := range map[string][2]func(*peer.Config){"isolated": {nil, wantsOpen}, "open": {wantsOpen, nil}} {
		t.Run(mode, func(t *testing.T) {
			onNewCluster(t, configs[0], func(_ *testing.T, o *operator) {
				second := o.addNode(configs[1])
				o.Restart(second)
				o.Pass(time.Minute)

				o.orch("network ls", exit.Done, "the cluster is "+mode)
				o.answers("status", exit.Done, "Nothing needs attention")
			})
		})
	}
}

func TestTasksNameTheNodeThatCannotFilter(t *testing.T) {
	onNewCluster(t, nil, func(t *testing.T, o *operator) {
		const why = "cannot filter traffic for the isolated cluster (the agent must run as root)"
		second := o.addNode(withoutFilter(errNotRoot))
		o.orch("run -d --name web --constraint node.hostname=="+second.Name+" v1", exit.Done)
		o.Pass(5 * time.Second)

		o.answers("ps --no-trunc", exit.Done, why, "orch network open")
		if got := o.orch("ps --all", exit.Done).Out; strings.Contains(got, "failed") {
			t.Errorf("got\n%swant no attempt on that node", got)
		}

		o.orch("network open", exit.Done)
		o.Within(time.Minute, "the task runs", peertest.Running(1, "web", second))
	})
}

func TestIsolationOutlivesTheClusterState(t *testing.T) {
	canFilter := func(cfg *peer.Config) { cfg.Drivers[0] = filteringDriver{unfilteredDriver{Driver: cfg.Drivers[0]}} }
	onNewCluster(t, canFilter, func(_ *testing.T, o *operator) {
		o.Pass(time.Minute)
		o.node.DamageTable(func([]byte) []byte { return nil })
		o.RestartAll()
		o.Pass(time.Minute)
		o.orch("network ls", exit.Done, "the cluster is isolated")
	})
}

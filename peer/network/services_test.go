package network_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// Every node knows which tasks of a service take connections, and says so when there are none.
func TestClusterKnowsServices(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 2, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		db, mute := redis("shop-db", ""), redis("mute", "")
		db.Replicas, mute.Ports = 2, nil
		db.Labels = map[string]string{api.LabelProject: "shop"}
		db.Ports = []api.Port{
			{Target: 5432, Published: 5000, Protocol: "tcp", Mode: "host"},
			{Target: 5432, Published: 5432, Protocol: "tcp", Mode: api.PortIngress},
		}
		c.Submit(c.Nodes[0], db)
		c.Submit(c.Nodes[1], mute)
		c.Settle(time.Minute, c.Nodes...)
		for _, n := range c.Nodes {
			got, err := n.Agent.NamedService(t.Context(), "db.shop")
			ready := 0
			for _, task := range got.Tasks {
				if task.Ready {
					ready++
				}
			}
			if err != nil || ready != 2 || fmt.Sprint(got.Ports, got.Ingress) != "[5432] [{5432 5432 tcp ingress}]" {
				t.Errorf("a node knows %+v (%v), want two tasks that are ready on port 5432", got, err)
			}
			if e, err := n.Agent.Explain(t.Context(), "mute"); err != nil || e.Service == nil || e.Service.Reason == "" {
				t.Errorf("a node does not explain why nobody answers for a task without a port: %+v (%v)", e.Service, err)
			}

			portless, err := n.Agent.NamedService(t.Context(), "mute")
			if err != nil || portless.Fault == "" || portless.Fault != portless.Reason || portless.LastRefusal != "" {
				t.Errorf("got %+v (%v), want the whole reason as the fault, and no last refusal", portless, err)
			}

			c.Refused(api.JobNotFound)(n.Agent.NamedService(t.Context(), "shop"))
			for _, h := range n.Containers() {
				if ports := h.Labels.Ports; h.Labels.Job == "shop-db" && (len(ports) != 1 || ports[0].Published != 5000) {
					t.Errorf("the container publishes %v, want only the port of its node", ports)
				}
			}
		}
	})
}

// redis returns a job that publishes its port on the address ip, or on the node's default if ip is
// "".
func redis(name, ip string) api.Job {
	j := peertest.Container(name, "redis:8", 1)
	j.Ports = []api.Port{{Target: 6379, Published: 6379, Protocol: "tcp", Mode: "host", HostIP: ip}}
	return j
}

// A published port without an address uses the node's default address. Two jobs can publish the
// same port on different addresses. A node refuses a job that wants an address which its machine
// does not have.
func TestClusterPublishesOnAddresses(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		n := c.Nodes[0]
		n.Stop()
		n.Configure = func(cfg *peer.Config) { cfg.PublishOn = netip.MustParseAddr("127.0.0.1") }
		n.StartFresh()
		c.Settle(time.Minute, n)
		c.Run(time.Minute, redis("db", ""), redis("cache", "127.0.0.2"))
		for _, h := range n.Containers() {
			want := map[string]string{"db": "127.0.0.1", "cache": "127.0.0.2"}[h.Labels.Job]
			if got := h.Labels.Ports[0].HostIP; got != want {
				t.Errorf("%s is published on %q, want %q", h.Labels.Job, got, want)
			}
			shown, err := n.Agent.Task(t.Context(), h.Labels.Task().Slot())
			if err != nil || shown.Ports[0].HostIP != want {
				t.Errorf("the API shows the ports of %s as %v (%v), want %s", h.Labels.Job, shown.Ports, err, want)
			}
		}
		for name, tt := range map[string]struct{ ip, why string }{
			"second":   {"", "port 127.0.0.1:6379/tcp is in use by db.0"},
			"anywhere": {"0.0.0.0", "port 0.0.0.0:6379/tcp is in use by"},
			"far":      {"203.0.113.9", "has no address 203.0.113.9 to publish port 6379/tcp on"}, // on no machine
		} {
			c.Submit(n, redis(name, tt.ip))
			delete(c.Want, name)
			c.Within(time.Minute, name+" is refused",
				peertest.Shows(c.Nodes, (*peertest.Agent).Explain, name, func(e api.Explanation) bool {
					return slices.ContainsFunc(e.Refusals, func(r api.RefusalGroup) bool { return strings.HasPrefix(r.Reason, tt.why) })
				}))
			c.Did(n.Agent.Remove(t.Context(), name, api.WriteOptions{}))
		}
	})
}

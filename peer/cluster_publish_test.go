package peer_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer"
)

// redis returns a job that publishes its port on the address ip, or on the node's default if ip is
// "".
func redis(name, ip string) api.Job {
	j := container(name, "redis:8", 1)
	j.Ports = []api.Port{{Target: 6379, Published: 6379, Protocol: "tcp", Mode: "host", HostIP: ip}}
	return j
}

// A published port without an address uses the node's default address. Two jobs can publish the
// same port on different addresses. A node refuses a job that wants an address which its machine
// does not have.
func TestClusterPublishesOnAddresses(t *testing.T) {
	inClusterOf(t, "docker", 1, eightCPUs, func(t *testing.T, c *cluster) {
		n := c.nodes[0]
		n.stop()
		n.flags = func(cfg *peer.Config) { cfg.PublishOn = netip.MustParseAddr("127.0.0.1") }
		n.start(true)
		c.settle(time.Minute, n)
		c.run(time.Minute, redis("db", ""), redis("cache", "127.0.0.2"))
		for _, h := range n.containers() {
			want := map[string]string{"db": "127.0.0.1", "cache": "127.0.0.2"}[h.Labels.Job]
			if got := h.Labels.Ports[0].HostIP; got != want {
				t.Errorf("%s is published on %q, want %q", h.Labels.Job, got, want)
			}
			shown, err := n.agent.Task(t.Context(), h.Labels.Task().Slot())
			if err != nil || shown.Ports[0].HostIP != want {
				t.Errorf("the API shows the ports of %s as %v (%v), want %s", h.Labels.Job, shown.Ports, err, want)
			}
		}
		for name, tt := range map[string]struct{ ip, why string }{
			"second":   {"", "port 127.0.0.1:6379/tcp is taken by db.0"},
			"anywhere": {"0.0.0.0", "port 0.0.0.0:6379/tcp is taken by"},
			"far":      {"203.0.113.9", "has no address 203.0.113.9 to publish port 6379/tcp on"}, // on no machine
		} {
			c.submit(n, redis(name, tt.ip))
			delete(c.want, name)
			c.within(time.Minute, name+" is refused", shows(c.nodes, (*agent).Explain, name, func(e api.Explanation) bool {
				return slices.ContainsFunc(e.Refusals, func(r api.RefusalGroup) bool { return strings.HasPrefix(r.Reason, tt.why) })
			}))
			c.did(n.agent.Remove(t.Context(), name, api.WriteOptions{}))
		}
	})
}

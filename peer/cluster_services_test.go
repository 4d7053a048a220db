package peer_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Every node knows which tasks of a service take connections, and says so when there are none.
func TestClusterKnowsServices(t *testing.T) {
	inClusterOf(t, "docker", 2, eightCPUs, func(t *testing.T, c *cluster) {
		db, mute := redis("shop-db", ""), redis("mute", "")
		db.Replicas, mute.Ports = 2, nil
		db.Labels = map[string]string{api.LabelProject: "shop"}
		db.Ports = []api.Port{{Target: 5432, Published: 5000, Protocol: "tcp", Mode: "host"}, {Target: 5432, Published: 5432, Protocol: "tcp", Mode: api.PortIngress}}
		c.submit(c.nodes[0], db)
		c.submit(c.nodes[1], mute)
		c.settle(time.Minute, c.nodes...)
		for _, n := range c.nodes {
			got, err := n.agent.NamedService(t.Context(), "db.shop")
			ready := 0
			for _, task := range got.Tasks {
				if task.Ready {
					ready++
				}
			}
			if err != nil || ready != 2 || fmt.Sprint(got.Ports, got.Ingress) != "[5432] [{5432 5432 tcp ingress}]" {
				t.Errorf("a node knows %+v (%v), want two tasks that are ready on port 5432", got, err)
			}
			if e, err := n.agent.Explain(t.Context(), "mute"); err != nil || e.Service == nil || e.Service.Reason == "" {
				t.Errorf("a node does not explain why nobody answers for a task without a port: %+v (%v)", e.Service, err)
			}
			c.refused(api.JobNotFound)(n.agent.NamedService(t.Context(), "shop"))
			for _, h := range n.containers() {
				if ports := h.Labels.Ports; h.Labels.Job == "shop-db" && (len(ports) != 1 || ports[0].Published != 5000) {
					t.Errorf("the container publishes %v, want only the port of its node", ports)
				}
			}
		}
	})
}

package loop_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// The new version opens a port for metrics at once, and that of its clients only long after its start timeout.
func TestUpdateWaitsForALatePort(t *testing.T) {
	for name, tt := range map[string]struct {
		edit    func(*api.Job)
		sidecar bool
	}{
		"data": {edit: func(j *api.Job) { j.Volumes = peertest.Database(1).Volumes }},
		"stop-first": {edit: func(j *api.Job) {
			j.Update.Order = api.StopFirst
			j.Domains = nil
			j.Ports = []api.Port{{Published: 8000, Target: 8080, Mode: api.PortIngress}}
		}},
		"sidecar": {edit: func(*api.Job) {}, sidecar: true},
	} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
				n := c.Nodes[0]
				listen := func(ports ...uint16) {
					for _, h := range n.Containers() {
						n.Engine.SetListens(h.ID, ports...)
					}
					c.Pass(5 * time.Second)
				}
				domain, err := api.ParseDomain("x.lan,http")
				testkit.Must(t, err)
				j := peertest.Container("web", "web:1", 2)
				j.Domains = []api.Domain{domain}
				j.StartTimeout = api.Duration(20 * time.Second)
				tt.edit(&j)
				c.Run(time.Minute, j)
				if tt.sidecar {
					side := peertest.Container("side", "side", 1)
					side.NetworkMode = "job:web"
					c.Run(time.Minute, side)
				}
				listen(8080)

				j.Image = "web:2"
				next := c.Put(n, j, api.WriteOptions{}).Job.Template
				c.Pass(5 * time.Second)
				for _, h := range n.Containers() {
					if h.Labels.TemplateHash == next {
						n.Engine.SetListens(h.ID, 9100)
					}
				}
				c.Pass(30 * time.Second)
				c.NoStarts(2*time.Minute, "while the update waits")
				c.Says("web.0", func(t api.Task) bool {
					return t.Unproven && t.Serving == nil && t.ReasonCode == api.ReasonLacksPort && strings.Contains(t.Reason, "port 8080")
				})
				c.Says("web.1", func(t api.Task) bool { return t.TemplateHash != next })
				alerts, err := n.Agent.Alerts(t.Context())
				if !slices.ContainsFunc(alerts, func(a api.Alert) bool { return strings.Contains(a.Message, "8080") }) {
					t.Errorf("got the alerts %+v, %v; want one about port 8080", alerts, err)
				}

				listen(8080, 9100)
				c.Says("web.0", func(t api.Task) bool { return !t.Unproven && t.TemplateHash == next })
				c.Says("web.1", func(t api.Task) bool { return t.TemplateHash == next })
			})
		})
	}
}

package deploy_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

const webWithStep = `services:
  web:
    image: %s
    deploy: {replicas: 2, update_config: {monitor: 1s}}
    pre_start: [{command: work 1s 0}]
`

func TestCommandsRunOnTheLastNode(t *testing.T) {
	stop := func(_ *peertest.Cluster, nodes ...*peertest.Node) {
		for _, n := range nodes {
			n.Stop()
		}
	}
	for name, tt := range map[string]struct {
		nodes int
		end   func(*peertest.Cluster, ...*peertest.Node)
	}{
		"one of two is killed":       {2, (*peertest.Cluster).Crash},
		"one of two is stopped":      {2, stop},
		"one of two is cut off":      {2, func(c *peertest.Cluster, nodes ...*peertest.Node) { c.Split(nodes) }},
		"two of three are killed":    {3, (*peertest.Cluster).Crash},
		"two of three are unplugged": {3, (*peertest.Cluster).Unplug},
	} {
		t.Run(name, func(t *testing.T) {
			withHookCluster(t, tt.nodes, func(_ *testing.T, h *hookCluster) {
				h.file(webWithStep, "app:1")
				h.want("deploy", 0)
				h.want("run --name plain --replicas 2 app:1", 0)
				h.wantWorks("shop-web-pre-start app:1")

				tt.end(h.Cluster, h.Nodes[1:]...)
				if tt.nodes > 2 {
					h.Pass(20 * time.Second) // until the hosts are known to be down
				}
				h.want("run -d --name like --like plain work 1s 0", 0)
				h.want("wait --for complete --timeout 15s like", 0)
				h.want("compose run -d --name once web work 1s 0", 0)
				h.want("wait --for complete --timeout 15s once", 0)
				h.wantWorks("like app:1", "once app:1")

				h.file(webWithStep, "app:2")
				h.want("deploy", 0)
				h.wantWorks("shop-web-pre-start app:2")
				h.want("run --type batch --restart no app:1 work 1s 0", exit.Unreachable, "2 nodes must record its start")
			})
		})
	}
}

func TestRefusedDeployRecordsNoRelease(t *testing.T) {
	withHookCluster(t, 3, func(t *testing.T, h *hookCluster) {
		h.file(webWithStep, "app:1")
		h.want("deploy", 0)
		h.wantWorks("shop-web-pre-start app:1")

		h.Split(h.Nodes[:1])
		h.Pass(time.Minute)
		h.want("compose run -d web work 1s 0", exit.Unreachable, "2 nodes must record its start")
		h.file(webWithStep, "app:2")
		h.want("deploy", exit.Unreachable, "2 nodes must record its start")
		h.want("deploy --atomic", exit.Unreachable, "2 nodes must record its start")
		h.wantWorks()

		releases, err := h.Nodes[0].Agent.ProjectReleases(t.Context(), "shop", api.ReleaseQuery{})
		testkit.Must(t, err)
		if len(releases) != 1 || releases[0].State != api.ReleaseCurrent {
			t.Errorf("got the releases %+v, want only the first, as the current one", releases)
		}
	})
}

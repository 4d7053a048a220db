package rest_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func oneStats() api.Stats {
	return api.Stats{
		Tasks: []api.TaskStats{{
			Task: "web.0", Attempt: "web.0@1", Job: "web", Node: nodeA, NodeName: "n1", ContainerID: "4f1c2a9be07d",
			CPUPercent: 12.5, CPUSeconds: 81.2, Memory: 48 << 20, MemoryLimit: 256 << 20,
			Reserved: api.Resources{CPUs: 250, Memory: 64 << 20},
			Network:  &api.NetIO{Received: 18200, Sent: 940300}, Disk: &api.BlockIO{Read: 4096}, PIDs: 5,
		}},
		Missing: []api.MissingStats{{Node: nodeB, NodeName: "n2", Reason: "node n2 is away"}},
	}
}

func exampleTarget() object {
	return object{"targets": []string{"10.0.0.5:7070"}, "labels": object{
		"__metrics_path__": "/v1/metrics/nodes/" + string(nodeB), "instance": "n2", "node": "n2",
		"orch_cluster": "5d41c0a7", "via": "10.0.0.5:7070",
	}}
}

func (f *fake) Stats(_ context.Context, which api.StatsFilter) (api.Stats, error) {
	return oneStats(), f.call("stats ", fmt.Sprintf("%#v", which))
}

func (f *fake) ClusterMetrics(context.Context) ([]byte, error) { return []byte("orch_alerts 0\n"), nil }

func (f *fake) NodeMetrics(context.Context, string) ([]byte, error) {
	return []byte("orch_ready 1\n"), nil
}

func TestContractStats(t *testing.T) {
	both(t, func(t *testing.T, f *fake, svc api.Service) {
		for _, which := range []api.StatsFilter{{}, {Names: []string{"web", "db.0@2"}, Project: "shop", Node: "n 1&"}} {
			got, err := svc.Stats(t.Context(), which)
			equal(t, "stats", got, oneStats())
			equal(t, "error", err, nil)
			f.mu.Lock()
			equal(t, "the call", f.calls[len(f.calls)-1], fmt.Sprintf("stats %#v", which))
			f.mu.Unlock()
		}
	})
}

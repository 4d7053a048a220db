package docker_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerStats looks from another node at a container that burns CPU, holds memory and sends bytes.
func TestDockerStats(t *testing.T) {
	rig.Parallel(t)
	ctx, l := rig.StartDocker(t, 2, lab.Config{})
	busy := ownNetwork(rig.Boxes(t, "busy", 1, "hold", "48", "burn", "pour", "9000"))
	busy.Limits = api.Resources{CPUs: 200, Memory: 128 << 20}
	rig.Place(ctx, t, l, l.Nodes()[0], busy, rig.EngineTime)
	owner := rig.NodeOf(ctx, t, l, "busy.0")
	from := rig.Others(l, owner)[0]
	rig.Submit(ctx, t, from, ownNetwork(rig.Boxes(t, "reader", 1, "take", "busy:9000", "sleep")))

	rig.AwaitStats(ctx, t, l, from, "busy.0", func(s api.TaskStats) bool {
		return s.NodeName == owner.Name && s.CPUPercent > 1 && s.CPUPercent < 40 && s.Memory >= 48<<20 && s.MemoryLimit == 128<<20 &&
			s.PIDs > 1 && s.Network != nil && s.Network.Sent > 1<<20 && s.Network.Sent > s.Network.Received
	})
	rig.AwaitStats(ctx, t, l, owner, "reader", func(s api.TaskStats) bool { return s.Network != nil && s.Network.Received > 1<<20 })
	rig.AwaitSeries(ctx, t, from, owner.Name, `orch_task_network_sent_bytes_total{.*task="busy.0"}`, 1<<20)
	rig.AwaitSeries(ctx, t, from, owner.Name, `orch_disk_size_bytes{disk="/.*"}`, 1)
	rig.Says(t, "the table", rig.Typist(ctx, t, l, from)(0, "stats", "--no-stream").Stdout, "busy.0", "reader.0", "MiB / 128MiB")
}

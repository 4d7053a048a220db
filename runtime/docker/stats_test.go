package docker_test

import (
	"context"
	"fmt"
	"reflect"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
)

// The numbers from the cgroups are those that the engine has for docker stats.
func TestStatsAreThoseOfTheEngine(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	spec := r.spec("web", "hold", "32", "out", "held", "sleep")
	spec.Limits.Memory = 128 << 20
	web := r.start(t, spec)
	r.awaitTexts(t, web.ID, 1)
	spec = r.spec("sidecar", "sleep")
	spec.Options.NetworkMode, spec.Network = "job:web", web.ID
	sidecar, ended := r.start(t, spec), r.start(t, r.spec("ended", "sleep"))
	r.stop(t, ended.ID)
	testkit.Must(t, r.cli.ContainerPause(t.Context(), web.ID)) // so that its numbers stand still
	defer func() { testkit.Must(t, r.cli.ContainerUnpause(t.Context(), web.ID)) }()

	var all []runtime.Stats
	for _, measure := range []measurer{r.Stats, r.StatsOfEngine, r.Stats} {
		got, err := measure(t.Context(), []runtime.Container{web, sidecar, ended})
		if err != nil || len(got) != 2 || got[web.ID].Network == nil {
			t.Fatalf("got %+v, %v, want the two that run, and the network of the first", got, err)
		}
		if s := got[sidecar.ID]; s.Network != nil || s.MemoryLimit <= 128<<20 || s.MemoryLimit > 1<<50 {
			t.Errorf("the sidecar: got %+v, want no network, and the machine's memory as the limit", s)
		}
		all = append(all, got[web.ID])
	}
	before, engine, after := all[0], all[1], all[2]
	if before.Memory < 32<<20 || before.MemoryLimit != 128<<20 || before.PIDs == 0 {
		t.Errorf("got %+v, want at least 32MiB of 128MiB, and processes", before)
	}
	const slack = api.Bytes(4 << 20) // the kernel adds up the counters of its CPUs late
	if engine.CPU < before.CPU || engine.CPU > after.CPU || engine.PIDs != before.PIDs || engine.MemoryLimit != before.MemoryLimit ||
		engine.Memory < before.Memory-slack || engine.Memory > before.Memory+slack {
		t.Errorf("the engine has %+v, and the cgroups %+v", engine, before)
	}
	if n := engine.Network; n.Received < before.Network.Received || n.Received > after.Network.Received ||
		n.Sent < before.Network.Sent || n.Sent > after.Network.Sent {
		t.Errorf("the engine has the traffic %+v, want it between %+v and %+v", n, before.Network, after.Network)
	}
	if before.Disk != nil && reflect.DeepEqual(before.Disk, after.Disk) && *engine.Disk != *before.Disk {
		t.Errorf("the engine has %+v for the disk, and the cgroups %+v", engine.Disk, before.Disk)
	}
}

type measurer func(context.Context, []runtime.Container) (map[string]runtime.Stats, error)

// BenchmarkStats measures 200 containers, from their cgroups and through the engine.
func BenchmarkStats(b *testing.B) {
	r := newRig(b)
	var running []runtime.Container
	for i := range 200 {
		running = append(running, r.start(b, r.spec(fmt.Sprintf("web%d", i), "sleep")))
	}
	for name, measure := range map[string]measurer{"cgroups": r.Stats, "engine": r.StatsOfEngine} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if got, err := measure(b.Context(), running); err != nil || len(got) != len(running) {
					b.Fatalf("got %d containers, %v, want %d", len(got), err, len(running))
				}
			}
		})
	}
}

package docker_test

import (
	"context"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// BenchmarkUnplugContainers is BenchmarkUnplug for containers on three machines with their own engines, also with Docker Swarm. The
// engines are asked, and not the orchestrator.
func BenchmarkUnplugContainers(b *testing.B) {
	for _, name := range []string{"this", "no-spare", "release", "swarm"} {
		b.Run(name, func(b *testing.B) {
			ctx := rig.Deadline(b, 10*rig.Patience)
			net := rig.NewNetwork(b)
			var machines []*rig.Machine
			for i, name := range []string{"a", "b", "c"} {
				machines = append(machines, net.Machine(name, swarmAddr(i)+"/24"))
			}
			shareImage(b, machines)
			o := startNamed(ctx, b, name, machines)

			var took []time.Duration
			for round := range 3 {
				took = append(took, unplugMachine(ctx, b, o, machines, machines[1+round%2]))
			}
			rig.ReportRepairs(b, took)
		})
	}
}

// startNamed starts "this" build, the last "release" or "swarm" on the machines. With "no-spare",
// it starts this build for services that get no spares.
func startNamed(ctx context.Context, b *testing.B, name string, machines []*rig.Machine) orchestrator {
	if name == "swarm" {
		return swarmService{machines[0], startSwarm(ctx, b, machines), []string{"sleep"}}
	}

	dir := b.TempDir()
	if name == "release" {
		must(b, os.Symlink(releasetest.Latest.Binary(b), filepath.Join(dir, "orch")))
	}
	for _, m := range machines {
		m.Env = append(m.Env, "ORCH_PROFILE=lan", "PATH="+dir+":"+m.Types(ctx, "printf %s $PATH").Stdout)
	}

	o := startOrch(ctx, b, machines)
	if name == "no-spare" {
		o.updateOrder = rig.NoSpareOrder
	}
	return o
}

// unplugMachine runs one container on each machine, cuts the link of one, and returns the time until the others run them all.
func unplugMachine(ctx context.Context, b *testing.B, o orchestrator, machines []*rig.Machine, victim *rig.Machine) time.Duration {
	const rejoinTime = 10 * time.Second
	image, err := victim.Client().ImageInspect(ctx, rig.SwarmImage)
	must(b, err)
	runningOn := func(some ...*rig.Machine) (count int) {
		for _, m := range some {
			list, err := m.Client().ContainerList(ctx, container.ListOptions{Filters: filters.NewArgs(filters.Arg("ancestor", image.ID))})
			must(b, err)
			count += len(list)
		}
		return count
	}

	must(b, lab.Pause(ctx, rejoinTime))
	must(b, o.create(ctx, "web", image.ID, len(machines)))
	rig.TimeUntil(ctx, b, time.Now(), func() bool { return runningOn(machines...) == len(machines) })
	if got := runningOn(victim); got != 1 {
		b.Fatalf("got %d containers on %s, want 1", got, victim.Name)
	}
	must(b, lab.Pause(ctx, 2*time.Second+rand.N(time.Second)))

	victim.Must("iptables -I INPUT -i eth0 -j DROP && iptables -I OUTPUT -o eth0 -j DROP && ip link set eth0 arp off")
	began := time.Now()
	took := rig.TimeUntil(ctx, b, began, func() bool { return runningOn(without(machines, victim)...) == len(machines) })

	must(b, lab.Pause(ctx, time.Until(began.Add(rejoinTime)))) // a shorter outage would count as a stall, and damp the next round
	victim.Must("ip link set eth0 arp on && iptables -D INPUT -i eth0 -j DROP && iptables -D OUTPUT -o eth0 -j DROP")
	must(b, o.remove(ctx, "web"))
	rig.TimeUntil(ctx, b, began, func() bool { return runningOn(machines...) == 0 })
	return took
}

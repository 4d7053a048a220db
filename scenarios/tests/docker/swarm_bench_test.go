package docker_test

import (
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	dockernetwork "github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

var swarmRounds = flag.Int("swarm.rounds", 5, "how often BenchmarkSwarm measures each orchestrator")

// BenchmarkSwarm starts thirty servers on three machines, with orch and with Docker Swarm in turn. Both use the same engines and
// the same image, which each engine has. The time is from the request until the API of the first machine says that all run.
//
// Tasks of orch reach services by name. Those of Swarm do so only in an overlay network, so Swarm is measured twice: with such a
// network, and with its default, the engine's bridge. The benchmark reports the medians (ms/orch, ms/swarm-overlay, ms/swarm-bridge),
// and that of orch divided by each of the others (ratio-overlay, ratio-bridge).
func BenchmarkSwarm(b *testing.B) {
	ctx := rig.Deadline(b, 10*rig.Patience)
	net := rig.NewNetwork(b)
	var machines []*rig.Machine
	for i, name := range []string{"a", "b", "c"} {
		machines = append(machines, net.Machine(name, swarmAddr(i)+"/24"))
	}
	shareImage(b, machines)
	orch := startOrch(ctx, b, machines)
	overlay := startSwarm(ctx, b, machines)
	server := []string{"listen", "7000"}
	orch.command = server
	all := []orchestrator{orch, swarmService{machines[0], overlay, server}, swarmService{machines[0], "", server}}
	for _, o := range all { // the first container of an engine takes longer
		timeStart(ctx, b, o, machines, len(machines))
	}
	for b.Loop() {
		took := make([][]time.Duration, len(all))
		for round := range *swarmRounds {
			for turn := range all {
				i := (round + turn) % len(all) // so that none always comes first
				took[i] = append(took[i], timeStart(ctx, b, all[i], machines, rig.SwarmTasks).Round(time.Millisecond))
			}
		}
		b.Logf("orch %v; Swarm with an overlay network %v, and without %v", took[0], took[1], took[2])
		own, named, plain := rig.Millis(rig.Median(took[0])), rig.Millis(rig.Median(took[1])), rig.Millis(rig.Median(took[2]))
		b.ReportMetric(own, "ms/orch")
		b.ReportMetric(named, "ms/swarm-overlay")
		b.ReportMetric(plain, "ms/swarm-bridge")
		b.ReportMetric(own/named, "ratio-overlay")
		b.ReportMetric(own/plain, "ratio-bridge")
	}
}

// swarmAddr returns the address of the machine with index i.
func swarmAddr(i int) string { return fmt.Sprint("203.0.113.", 7+i) }

// An orchestrator runs a service of containers with its default settings.
type orchestrator interface {
	create(ctx context.Context, name, image string, replicas int) error
	running(ctx context.Context, name string) (int, error)
	remove(ctx context.Context, name string) error
}

// timeStart returns how long o takes from the request for a service until it says that all replicas run. It checks that each engine
// runs its share of them, and returns when they are removed again.
func timeStart(ctx context.Context, b *testing.B, o orchestrator, machines []*rig.Machine, replicas int) time.Duration {
	b.Helper()
	image, err := machines[0].Client().ImageInspect(ctx, rig.SwarmImage)
	must(b, err)
	name := fmt.Sprint("sleep-", time.Now().UnixMilli())
	starting, cancel := context.WithTimeout(ctx, rig.EngineTime)
	defer cancel()
	began := time.Now()
	must(b, o.create(starting, name, image.ID, replicas)) // given a name, Swarm would first ask a registry
	for running := 0; running < replicas; {
		if lab.Pause(starting, rig.SwarmPoll) != nil {
			b.Fatalf("%T: got %d running tasks after %s, want %d", o, running, rig.EngineTime, replicas)
		}
		running, err = o.running(ctx, name)
		must(b, err)
	}
	took := time.Since(began)
	ofImage := filters.NewArgs(filters.Arg("ancestor", image.ID))
	for _, m := range machines {
		list, err := m.Client().ContainerList(ctx, container.ListOptions{Filters: ofImage})
		must(b, err)
		if got, want := len(list), replicas/len(machines); got != want {
			b.Fatalf("%T: got %d running containers on %s, want %d", o, got, m.Name, want)
		}
	}
	must(b, o.remove(ctx, name))
	for _, m := range machines {
		rig.Eventually(ctx, b, "no container is left on "+m.Name, rig.EngineTime, func(ctx context.Context) error {
			list, err := m.Client().ContainerList(ctx, container.ListOptions{All: true, Filters: ofImage})
			if err == nil && len(list) > 0 {
				err = fmt.Errorf("%d are", len(list))
			}
			return err
		})
	}
	return took
}

// shareImage gives all machines the image of tiny with the same ID. Each import would have another.
func shareImage(b *testing.B, machines []*rig.Machine) {
	b.Helper()
	rig.HaveImage(b, machines[0].Host(), rig.SwarmImage)
	for _, m := range machines[1:] {
		m.Must("docker --host " + machines[0].Host() + " save " + rig.SwarmImage + " | docker load")
	}
}

// orchService is orch as an orchestrator.
type orchService struct {
	client      *rest.Client
	updateOrder string   // of the services that it creates; "" is the default
	command     []string // of their tasks
}

// startOrch makes the machines a cluster of orch, and returns a client of the first one.
func startOrch(ctx context.Context, b *testing.B, machines []*rig.Machine) orchService {
	b.Helper()
	first, socket := machines[0], "unix://"+filepath.Join(b.TempDir(), "api")
	first.Env = append(first.Env, "ORCH_API="+socket) // its port is in the machine's own network
	first.Agent(ctx, "orch start")
	for _, m := range machines[1:] {
		m.Agent(ctx, "orch join "+swarmAddr(0)+" --token-file -", first.Types(ctx, "orch token").Stdout)
	}
	prints(first, ctx, "orch nodes", len(machines), "ready")
	client, err := rest.NewClient([]string{socket}, "")
	must(b, err)
	b.Cleanup(client.Close)
	return orchService{client: client, command: []string{"sleep"}}
}

func (o orchService) create(ctx context.Context, name, image string, replicas int) error {
	job := api.NewJob()
	job.Name, job.Image, job.Replicas, job.Command = name, image, replicas, o.command
	job.Update.Order = o.updateOrder
	_, err := o.client.Submit(ctx, job, api.WriteOptions{})
	return err
}

func (o orchService) running(ctx context.Context, name string) (int, error) {
	job, err := o.client.Job(ctx, name)
	if err != nil {
		return 0, err
	}
	return job.Status.Running, nil
}

func (o orchService) remove(ctx context.Context, name string) error {
	_, err := o.client.Remove(ctx, name, api.WriteOptions{})
	return err
}

// swarmService is Docker Swarm as an orchestrator.
type swarmService struct {
	manager *rig.Machine
	overlay string // the network of the tasks; "" is the engine's bridge
	command []string
}

// startSwarm makes the machines a swarm, and returns the ID of an overlay network in it. All are managers, so that a service is on
// three disks and outlasts the loss of a machine, as a job of orch does.
func startSwarm(ctx context.Context, b *testing.B, machines []*rig.Machine) (overlay string) {
	b.Helper()
	first := machines[0]
	first.Must("docker swarm init --advertise-addr " + swarmAddr(0))
	token := strings.TrimSpace(first.Types(ctx, "docker swarm join-token --quiet manager").Stdout)
	for _, m := range machines[1:] {
		m.Must("docker swarm join --token " + token + " " + swarmAddr(0))
	}
	prints(first, ctx, "docker node ls", len(machines), "Ready")
	made, err := first.Client().NetworkCreate(ctx, "services", dockernetwork.CreateOptions{Driver: "overlay"})
	must(b, err)
	return made.ID
}

func (s swarmService) create(ctx context.Context, name, image string, replicas int) error {
	spec := swarm.ServiceSpec{
		Name:         name,
		Mode:         swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: new(uint64(replicas))}},
		TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: image, Args: s.command}},
	}
	if s.overlay != "" {
		spec.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: s.overlay}}
		spec.EndpointSpec = &swarm.EndpointSpec{Mode: swarm.ResolutionModeDNSRR} // a virtual IP needs IPVS, which some kernels lack
	}
	_, err := s.manager.Client().ServiceCreate(ctx, spec, swarm.ServiceCreateOptions{})
	return err
}

func (s swarmService) running(ctx context.Context, name string) (int, error) {
	list, err := s.manager.Client().ServiceList(ctx, swarm.ServiceListOptions{Status: true})
	if i := slices.IndexFunc(list, func(s swarm.Service) bool { return s.Spec.Name == name }); i >= 0 {
		return int(list[i].ServiceStatus.RunningTasks), nil
	}
	return 0, err
}

func (s swarmService) remove(ctx context.Context, name string) error {
	return s.manager.Client().ServiceRemove(ctx, name)
}

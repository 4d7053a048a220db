package scenarios_test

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
)

const (
	swarmTasks = 30
	swarmImage = "tiny:1"
	swarmPoll  = 25 * time.Millisecond // between two requests for the number of running tasks
)

var swarmRounds = flag.Int("swarm.rounds", 5, "how often BenchmarkSwarm measures each orchestrator")

// BenchmarkSwarm starts thirty servers on three machines, with orch and with Docker Swarm in turn. Both use the same engines and
// the same image, which each engine has. The time is from the request until the API of the first machine says that all run.
//
// Tasks of orch reach services by name. Those of Swarm do so only in an overlay network, so Swarm is measured twice: with such a
// network, and with its default, the engine's bridge. The benchmark reports the medians (ms/orch, ms/swarm-overlay, ms/swarm-bridge),
// and that of orch divided by each of the others (ratio-overlay, ratio-bridge).
func BenchmarkSwarm(b *testing.B) {
	ctx := deadline(b, 10*patience)
	net := newNetwork(b)
	var machines []*machine
	for i, name := range []string{"a", "b", "c"} {
		machines = append(machines, net.machine(name, swarmAddr(i)+"/24"))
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
				took[i] = append(took[i], timeStart(ctx, b, all[i], machines, swarmTasks).Round(time.Millisecond))
			}
		}
		b.Logf("orch %v; Swarm with an overlay network %v, and without %v", took[0], took[1], took[2])
		own, named, plain := millis(median(took[0])), millis(median(took[1])), millis(median(took[2]))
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
func timeStart(ctx context.Context, b *testing.B, o orchestrator, machines []*machine, replicas int) time.Duration {
	b.Helper()
	image, err := machines[0].Client().ImageInspect(ctx, swarmImage)
	must(b, err)
	name := fmt.Sprint("sleep-", time.Now().UnixMilli())
	starting, cancel := context.WithTimeout(ctx, engineTime)
	defer cancel()
	began := time.Now()
	must(b, o.create(starting, name, image.ID, replicas)) // given a name, Swarm would first ask a registry
	for running := 0; running < replicas; {
		if lab.Pause(starting, swarmPoll) != nil {
			b.Fatalf("%T: got %d running tasks after %s, want %d", o, running, engineTime, replicas)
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
			b.Fatalf("%T: got %d running containers on %s, want %d", o, got, m.name, want)
		}
	}
	must(b, o.remove(ctx, name))
	for _, m := range machines {
		eventually(ctx, b, "no container is left on "+m.name, engineTime, func(ctx context.Context) error {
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
func shareImage(b *testing.B, machines []*machine) {
	b.Helper()
	haveImage(b, machines[0].Host(), swarmImage)
	for _, m := range machines[1:] {
		m.must("docker --host " + machines[0].Host() + " save " + swarmImage + " | docker load")
	}
}

// orchService is orch as an orchestrator.
type orchService struct {
	client      *rest.Client
	updateOrder string   // of the services that it creates; "" is the default
	command     []string // of their tasks
}

// startOrch makes the machines a cluster of orch, and returns a client of the first one.
func startOrch(ctx context.Context, b *testing.B, machines []*machine) orchService {
	b.Helper()
	first, socket := machines[0], "unix://"+filepath.Join(b.TempDir(), "api")
	first.env = append(first.env, "ORCH_API="+socket) // its port is in the machine's own network
	first.agent(ctx, "orch start")
	for _, m := range machines[1:] {
		m.agent(ctx, "orch join "+swarmAddr(0)+" --token-file -", first.types(ctx, "orch token").stdout)
	}
	first.prints(ctx, "orch nodes", len(machines), "ready")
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
	manager *machine
	overlay string // the network of the tasks; "" is the engine's bridge
	command []string
}

// startSwarm makes the machines a swarm, and returns the ID of an overlay network in it. All are managers, so that a service is on
// three disks and outlasts the loss of a machine, as a job of orch does.
func startSwarm(ctx context.Context, b *testing.B, machines []*machine) (overlay string) {
	b.Helper()
	first := machines[0]
	first.must("docker swarm init --advertise-addr " + swarmAddr(0))
	token := strings.TrimSpace(first.types(ctx, "docker swarm join-token --quiet manager").stdout)
	for _, m := range machines[1:] {
		m.must("docker swarm join --token " + token + " " + swarmAddr(0))
	}
	first.prints(ctx, "docker node ls", len(machines), "Ready")
	made, err := first.Client().NetworkCreate(ctx, "services", dockernetwork.CreateOptions{Driver: "overlay"})
	must(b, err)
	return made.ID
}

func (s swarmService) create(ctx context.Context, name, image string, replicas int) error {
	spec := swarm.ServiceSpec{
		Annotations:  swarm.Annotations{Name: name},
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

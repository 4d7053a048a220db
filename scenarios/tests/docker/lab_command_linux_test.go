package docker_test

import (
	"fmt"
	"testing"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// labMachine returns a machine on which to run Docker labs, and the tag of its image of the program tiny.
func labMachine(t *testing.T) (*rig.Machine, string) {
	t.Helper()
	rig.NeedNetwork(t)
	m, _ := rig.UnpluggedMachine(t, dockertest.DefaultFlavor(), "desk")
	m.Env = append(m.Env, "XDG_CACHE_HOME=/var/lib/cache", "TMPDIR=/var/lib")
	m.Must("ip link set lo up")
	return m, dockertest.Image(t, m.Client())
}

// labLeftovers is a command line that lists what Docker labs have left on a machine.
const labLeftovers = `docker ps -aq; docker network ls -f type=custom --format '{{.Name}}'; docker volume ls -qf name=lab-
	ip -o link | grep ': lab'; ls /var/lib | grep orch-lab`

func wantNoLeftovers(t *testing.T, m *rig.Machine) {
	t.Helper()
	if got := m.Types(t.Context(), labLeftovers).Stdout; got != "" {
		t.Errorf("the lab left %q, want nothing", got)
	}
}

// Root's Docker lab has service names, health checks, an ingress port on each node, outside DNS, and network faults.
func TestDockerLabCommand(t *testing.T) {
	rig.Parallel(t)
	m, image := labMachine(t)
	ctx := rig.Deadline(t, 5*rig.EngineTime)
	tiny := dockertest.Program(t)

	// The machine's DNS server is behind the stub of systemd-resolved, as on Ubuntu.
	useDNSServer(m, "127.0.0.53")
	m.Must("ip addr add 198.51.100.53/32 dev lo; " + tiny + " names 198.51.100.53 >/dev/null 2>&1 &")
	m.Must("mkdir -p /run/systemd/resolve && echo nameserver 198.51.100.53 >/run/systemd/resolve/resolv.conf")

	m.Must("orch lab up -n 2 --driver docker --profile lan")
	m.Env = append(m.Env, "ORCH_API=127.0.0.1:7170")
	m.Must("orch run --name web --pull never --ingress 8080:80 --health-tcp :80 --constraint node.hostname==n1 " + image + " who 80")
	prints(m, ctx, "orch ps web --format '{{.Health}}' | grep -x healthy", 1, "healthy")

	client := "orch run --rm --pull never --constraint node.hostname==n2 " + image + " get web:80 lookup outside.test"
	got := m.Types(ctx, client).Stdout
	rig.Says(t, "a service name", got, "web.0")
	rig.Says(t, "an outside name", got, "198.51.100.53")

	ingress := "for node in $(orch lab ls --format '{{.Address}}'); do " + tiny + " get $node:8080; done"
	prints(m, ctx, ingress, 2, "web.0")

	m.Must("orch lab cut n2")
	prints(m, ctx, "orch nodes --filter status=failed", 1, "n2")
	m.Must("orch lab unplug n1 && orch lab heal")
	prints(m, ctx, ingress, 2, "web.0")

	m.Must("orch lab down")
	wantNoLeftovers(t, m)
}

// A scenario runs a whole job and visits its ingress port. It spares the machine's volumes, and cleans up also when it is interrupted.
func TestDockerLabScenario(t *testing.T) {
	rig.Parallel(t)
	m, image := labMachine(t)
	ctx := rig.Deadline(t, 5*rig.EngineTime)

	m.Must("docker volume create data && echo text >/var/lib/config")
	m.Must("cat >/var/lib/job.yaml", fmt.Sprintf(`question: Does a whole job run?
nodes: 2
profile: lan
repeat: 1
steps:
  - run:
      spec:
        name: web
        image: %s
        pull: never
        command: [cat, /config, touch, /data/written, site, "80"]
        ports: [{target: 80, published: 8080, mode: ingress}]
        volumes:
          - {type: volume, source: data, target: /data}
          - {type: bind, source: /var/lib/config, target: /config, read_only: true}
  - wait: {job: web, within: 3m}
  - visit: web
  - wait: 500ms
expect: {failed requests.max: = 0}
`, image))

	m.Must("orch scenario run /var/lib/job.yaml --dir /var/lib/complete")
	wantNoLeftovers(t, m)
	if got := m.Types(ctx, "ls $(docker volume inspect -f '{{.Mountpoint}}' data || echo missing)"); got != (rig.Outcome{}) {
		t.Errorf("listing the machine's own volume: got %+v, want it empty", got)
	}

	// A first step that fails ends the run while the agents still create their networks.
	early := "question: x\nnodes: 5\nsteps: [kill: n9, run: {name: web, pull: never, image: '" + image + "'}]\n"
	m.Must("cat >/var/lib/early.yaml", early)
	rig.Says(t, "a run that ends early",
		m.Types(ctx, "orch scenario run /var/lib/early.yaml --dir /var/lib/early").Stderr, "node n9 not found")
	wantNoLeftovers(t, m)

	// This line returns when the last process has closed its output, and so after the cleanup.
	m.Must(`orch scenario run /var/lib/job.yaml --dir /var/lib/killed &
		until [ -n "$(docker network ls -qf type=custom)" ] || ! kill -0 $!; do :; done
		kill -KILL $!`)
	wantNoLeftovers(t, m)
}

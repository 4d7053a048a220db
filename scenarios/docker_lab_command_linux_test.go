package scenarios_test

import (
	"fmt"
	"testing"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
)

// labMachine returns a machine on which to run Docker labs, and the tag of its image of the program tiny.
func labMachine(t *testing.T) (*machine, string) {
	t.Helper()
	needNetwork(t)
	m, _ := unpluggedMachine(t, dockertest.DefaultFlavor(), "desk")
	m.env = append(m.env, "XDG_CACHE_HOME=/var/lib/cache", "TMPDIR=/var/lib")
	m.must("ip link set lo up")
	return m, dockertest.Image(t, m.Client())
}

// labLeftovers is a command line that lists what Docker labs have left on a machine.
const labLeftovers = `docker ps -aq; docker network ls -f type=custom --format '{{.Name}}'; docker volume ls -qf name=lab-
	ip -o link | grep ': lab'; ls /var/lib | grep orch-lab`

func wantNoLeftovers(t *testing.T, m *machine) {
	t.Helper()
	if got := m.types(t.Context(), labLeftovers).stdout; got != "" {
		t.Errorf("the lab left %q, want nothing", got)
	}
}

// Root's Docker lab has service names, health checks, an ingress port on each node, outside DNS, and network faults.
func TestDockerLabCommand(t *testing.T) {
	parallel(t)
	m, image := labMachine(t)
	ctx := deadline(t, 5*engineTime)
	tiny := dockertest.Program(t)

	// The machine's DNS server is behind the stub of systemd-resolved, as on Ubuntu.
	m.useDNSServer("127.0.0.53")
	m.must("ip addr add 198.51.100.53/32 dev lo; " + tiny + " names 198.51.100.53 >/dev/null 2>&1 &")
	m.must("mkdir -p /run/systemd/resolve && echo nameserver 198.51.100.53 >/run/systemd/resolve/resolv.conf")

	m.must("orch lab up -n 2 --driver docker --profile lan")
	m.env = append(m.env, "ORCH_API=127.0.0.1:7170")
	m.must("orch run --name web --pull never --ingress 8080:80 --health-tcp :80 --constraint node.hostname==n1 " + image + " who 80")
	m.prints(ctx, "orch ps web --format '{{.Health}}' | grep -x healthy", 1, "healthy")

	client := "orch run --rm --pull never --constraint node.hostname==n2 " + image + " get web:80 lookup outside.test"
	got := m.types(ctx, client).stdout
	says(t, "a service name", got, "web.0")
	says(t, "an outside name", got, "198.51.100.53")

	ingress := "for node in $(orch lab ls --format '{{.Address}}'); do " + tiny + " get $node:8080; done"
	m.prints(ctx, ingress, 2, "web.0")

	m.must("orch lab cut n2")
	m.prints(ctx, "orch nodes --filter status=failed", 1, "n2")
	m.must("orch lab unplug n1 && orch lab heal")
	m.prints(ctx, ingress, 2, "web.0")

	m.must("orch lab down")
	wantNoLeftovers(t, m)
}

// A scenario runs a whole job and visits its ingress port. It spares the machine's volumes, and cleans up also when it is interrupted.
func TestDockerLabScenario(t *testing.T) {
	parallel(t)
	m, image := labMachine(t)
	ctx := deadline(t, 5*engineTime)

	m.must("docker volume create data && echo text >/var/lib/config")
	m.must("cat >/var/lib/job.yaml", fmt.Sprintf(`question: Does a whole job run?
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

	m.must("orch scenario run /var/lib/job.yaml --dir /var/lib/complete")
	wantNoLeftovers(t, m)
	if got := m.types(ctx, "ls $(docker volume inspect -f '{{.Mountpoint}}' data || echo missing)"); got != (said{}) {
		t.Errorf("listing the machine's own volume: got %+v, want it empty", got)
	}

	// A first step that fails ends the run while the agents still create their networks.
	early := "question: x\nnodes: 5\nsteps: [kill: n9, run: {name: web, pull: never, image: '" + image + "'}]\n"
	m.must("cat >/var/lib/early.yaml", early)
	says(t, "a run that ends early", m.types(ctx, "orch scenario run /var/lib/early.yaml --dir /var/lib/early").stderr, "node n9 not found")
	wantNoLeftovers(t, m)

	// This line returns when the last process has closed its output, and so after the cleanup.
	m.must(`orch scenario run /var/lib/job.yaml --dir /var/lib/killed &
		until [ -n "$(docker network ls -qf type=custom)" ] || ! kill -0 $!; do :; done
		kill -KILL $!`)
	wantNoLeftovers(t, m)
}

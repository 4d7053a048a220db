package docker_test

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// reachHeader begins each file of reachProjects. Every service echoes on port 7. Docker Compose ignores the constraints.
const reachHeader = `
x-echo: &echo
  image: tiny:1
  pull_policy: never
  command: [echo, "7"]
  deploy: {placement: {constraints: [node.hostname==a]}}
`

var reachProjects = map[string]string{
	"shop": `
services:
  web: {<<: *echo, networks: [front, back], ports: ["8001:7"]}
  db: {<<: *echo, networks: [back], ports: ["8002:7"]}
  edge: {<<: *echo, networks: [front, proxy]}
  far: {<<: *echo, networks: [back], deploy: {placement: {constraints: [node.hostname==b]}}}
networks:
  front: {}
  back: {internal: true}
  proxy: {name: proxy}
`,
	"blog": `
services:
  app: {<<: *echo, networks: [default, proxy], ports: ["7"]}
  cache: {<<: *echo, ports: ["127.0.0.1:8003:7"]}
  admin: {<<: *echo, networks: [local], ports: ["8004:7"]}
networks:
  proxy: {external: true}
  local: {driver_opts: {com.docker.network.bridge.host_binding_ipv4: 127.0.0.1}}
`,
}

// reachServices has the project of each service of reachProjects, and what the service reaches. "LAN" is another host, and a port that
// the service's own host publishes.
var reachServices = map[string]struct{ project, reaches string }{
	"web":   {"shop", "db edge far LAN"},
	"db":    {"shop", "web far"},
	"edge":  {"shop", "web app LAN"},
	"far":   {"shop", "web db"},
	"app":   {"blog", "edge cache LAN"},
	"cache": {"blog", "app LAN"},
	"admin": {"blog", "LAN"},
}

// TestReachIsAsUnderDockerCompose deploys the same files with Docker Compose on one machine, and with orch on a new cluster of two. The
// same connections must be open and closed on both sides. No command has an option that affects the result.
func TestReachIsAsUnderDockerCompose(t *testing.T) {
	rig.ParallelLong(t)
	ctx := rig.Deadline(t, 5*rig.Patience)
	lan := rig.NewNetwork(t)
	_, plugins := needBusyboxAndCompose(t)

	reference := lan.MachineWith(dockertest.Classic, "reference", "203.0.113.9/24")
	reference.Must("mkdir $HOME/.docker && ln -s " + plugins + " $HOME/.docker/cli-plugins")
	a, b := lan.Machine("a", "203.0.113.1/24"), lan.Machine("b", "203.0.113.2/24")
	for _, m := range []*rig.Machine{reference, a, b} {
		rig.HaveImage(t, m.Host(), "tiny:1")
		m.Must(rig.TinyProgram(t) + " echo 9007 >/dev/null 2>&1 &") // it ends with the machine
	}
	a.Agent(ctx, "orch start")
	b.Agent(ctx, "orch join 203.0.113.1 --token-file -", a.Types(ctx, "orch token").Stdout)

	// Each side is the other's LAN.
	onReference, onA, onB := reachHost{reference, "203.0.113.9"}, reachHost{a, "203.0.113.1"}, reachHost{b, "203.0.113.2"}
	for _, side := range []reachSide{
		{program: "docker", label: "com.docker.compose.service=%[2]s", hosts: []reachHost{onReference}, neighbor: onA},
		{program: "orch", label: "orch.job=%s-%s", hosts: []reachHost{onA, onB}, neighbor: onReference},
	} {
		for _, project := range []string{"shop", "blog"} {
			side.hosts[0].Must(side.program+" compose -p "+project+" -f - up -d", reachHeader+reachProjects[project])
		}

		passages := map[bool][]passage{}
		side.addServices(ctx, passages)
		side.addPorts(ctx, passages)
		awaitOpen(ctx, t, passages[true]...)
		wantClosed(t, passages[false]...)
		fmt.Fprintf(t.Output(), "%s: probed %d open and %d closed passages\n", side.program, len(passages[true]), len(passages[false]))
	}

	// A one-off command is outside both projects, until it asks to join.
	const lookUp = " --rm --pull never tiny:1 lookup cache.blog"
	if got := a.Types(ctx, "orch run"+lookUp); got.Code == 0 || !strings.Contains(got.Stderr, "orch run --network blog_default") {
		t.Errorf("a command outside the project: got %+v, want a failure that names the network", got)
	}
	a.Must("orch run --network blog_default" + lookUp)
	a.Must("orch run --project blog" + lookUp)
}

type reachHost struct {
	*rig.Machine
	address string
}

// A reachSide is where one program runs reachProjects.
type reachSide struct {
	program  string
	label    string      // a format that makes the label of a container from its project and service
	hosts    []reachHost // the last runs the service far, and the first runs all others
	neighbor reachHost
}

// addServices adds the passages that begin in a container, by whether they must be open.
func (s reachSide) addServices(ctx context.Context, passages map[bool][]passage) {
	hostOf := func(service string) reachHost {
		if service == "far" {
			return s.hosts[len(s.hosts)-1]
		}
		return s.hosts[0]
	}
	tenants := map[string]tenant{}
	for name, service := range reachServices {
		tenants[name] = newTenantWith(hostOf(name).Machine, ctx, s.program+": "+name, fmt.Sprintf(s.label, service.project, name))
	}

	for _, from := range slices.Sorted(maps.Keys(tenants)) {
		client, reaches := tenants[from], strings.Fields(reachServices[from].reaches)
		add := func(isOpen bool, addresses ...string) {
			for _, address := range addresses {
				passages[isOpen] = append(passages[isOpen], client.over("tcp", address))
			}
		}
		add(slices.Contains(reaches, "LAN"), s.neighbor.address+":9007", hostOf(from).address+":8001")

		for to, server := range reachServices {
			if to == from {
				continue
			}
			isOpen := slices.Contains(reaches, to)
			add(isOpen, to+":7", server.project+"-"+to+"-1:7")
			if !isOpen { // only orch has these names
				add(false, to+"."+server.project+":7", server.project+"-"+to+":7")
			}

			// An address is valid only on its host. Under Docker Compose, a container has one for each network, so only some are open.
			hasOneNetwork := to == "db" || to == "cache"
			if hostOf(from) == hostOf(to) && (!isOpen || hasOneNetwork) {
				add(isOpen, tenants[to].address+":7")
			}
		}
	}
}

// addPorts adds the passages to the published ports of each host, from that host and from another.
func (s reachSide) addPorts(ctx context.Context, passages map[bool][]passage) {
	first := s.hosts[0]
	published := first.Types(ctx, s.program+" compose -p blog -f - port app 7", reachHeader+reachProjects["blog"]).Stdout
	_, chosen, err := net.SplitHostPort(strings.TrimSpace(published))
	must(first.T, err)
	if number, _ := strconv.Atoi(chosen); number < 30000 {
		first.T.Errorf("%s: a port without a published number got %s, want a high one", s.program, chosen)
	}

	clientOn := func(h reachHost) tenant {
		return tenant{job: s.program + ": the host " + h.Name, namespace: "/proc/" + h.PID() + "/ns/net"}
	}
	for port, isOpen := range map[string]struct{ locally, remotely bool }{
		"8001": {true, true},
		"8002": {false, false}, // of a service with only an internal network
		"8003": {true, false},
		"8004": {true, false}, // its network has the address
		chosen: {true, true},  // for the port without a published number
		"7":    {false, false},
	} {
		for _, h := range s.hosts {
			passages[isOpen.locally] = append(passages[isOpen.locally], clientOn(h).over("tcp", "127.0.0.1:"+port))
			passages[isOpen.remotely] = append(passages[isOpen.remotely], clientOn(s.neighbor).over("tcp", h.address+":"+port))
		}
	}
}

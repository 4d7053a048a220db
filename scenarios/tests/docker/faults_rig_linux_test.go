package docker_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

const (
	// onLoopDisk guards a command that must never reach a file system of the real host.
	onLoopDisk = "findmnt -no SOURCE --mountpoint /run/disk | grep -q ^/dev/loop && "

	createService = "docker service create -d --no-resolve-image "
	swarmManagers = 3
)

// A faultHost is a machine with or without systemd.
type faultHost struct {
	name, addr string
	engine     string // as in DOCKER_HOST
	namespace  string // the file of its network namespace
	shell      func(ctx context.Context, line string) *exec.Cmd
}

// A faultRig is a cluster of orch or Swarm that serves a site, and a client outside it.
type faultRig struct {
	b        *testing.B
	swarm    bool
	hosts    []faultHost
	machines []*rig.Machine // the same hosts; nil if they have systemd
	client   *siteClient
	orch     orchService  // the API of m1; zero with Swarm or systemd
	registry *http.Server // has the site's image; nil if all hosts have it
}

func newFaultRig(b *testing.B, f siteFault, swarm bool) *faultRig {
	r := &faultRig{b: b, swarm: swarm}
	var names []string
	for i := range f.machines {
		names = append(names, fmt.Sprint("m", i+1))
	}

	var outside string
	if f.systemd {
		outside = r.bootWithSystemd(names)
	} else {
		outside = r.boot(names, f.loopDisk)
	}
	r.client = newSiteClient(b, f, outside, r.hosts[0].addr)

	rig.HaveImage(b, r.hosts[0].engine, "tiny:1")
	if f.registry {
		r.moveToRegistry("tiny:1")
	} else {
		r.copyImage("tiny:1")
	}
	if swarm {
		r.formSwarm()
	}
	r.runSite(f)
	return r
}

// boot starts machines, with orch unless they are for Swarm. It returns the client's network namespace.
func (r *faultRig) boot(names []string, loopDisk bool) (outside string) {
	namespaceOf := func(m *rig.Machine) string { return "/proc/" + m.PID() + "/ns/net" }
	net := rig.NewNetwork(r.b)
	for i, name := range names {
		m := net.Machine(name, swarmAddr(i)+"/24")
		m.Env = append(m.Env, "ORCH_PROFILE=lan")
		r.machines = append(r.machines, m)
		r.hosts = append(r.hosts, faultHost{name, swarmAddr(i), m.Host(), namespaceOf(m), m.Shell})
	}

	if loopDisk {
		useLoopDisk(r.machines[len(names)-1])
	}
	if !r.swarm {
		r.orch = startOrch(r.b.Context(), r.b, r.machines)
	}

	client := net.Machine("outside", outsideAddress+"/24")
	client.Stop() // it needs no engine
	return namespaceOf(client)
}

// bootWithSystemd is boot for machines on which systemd runs Docker and orch.
func (r *faultRig) bootWithSystemd(names []string) (outside string) {
	net := systemdtest.New(r.b)
	for _, m := range net.Boot(r.b, names...) {
		r.hosts = append(r.hosts, faultHost{m.Name, m.Addr, m.DockerHost(), m.NetworkNamespace(), m.Command})
	}

	if !r.swarm {
		binary, err := rig.OrchBinary()
		must(r.b, err)
		net.Laptop.Copy(r.b, binary, "/usr/local/bin/orch")
		net.Laptop.Must(r.b, "orch install root@"+strings.Join(names, " root@"))
	}
	return net.Laptop.NetworkNamespace()
}

// useLoopDisk puts the data of orch and Docker on a file system of their own.
func useLoopDisk(m *rig.Machine) {
	m.T.Helper()
	dataRoot := strings.TrimSpace(m.Types(m.T.Context(), "docker info --format '{{.DockerRootDir}}'").Stdout)
	m.Stop()
	m.Must("truncate -s 2G /var/lib/disk && mkfs.ext4 -q /var/lib/disk && mkdir /run/disk && mount -o loop /var/lib/disk /run/disk")
	m.T.Cleanup(func() { m.Types(context.Background(), onLoopDisk+"fsfreeze --unfreeze /run/disk") }) // it is unmounted with the machine
	m.Must("mkdir -m 700 /run/disk/orch /run/disk/docker /var/lib/orch")
	m.Must("mount --bind /run/disk/orch /var/lib/orch && mount --bind /run/disk/docker " + dataRoot)
	m.Start()
}

// formSwarm makes the hosts a swarm. Its leader is m1, so no fault costs it an election.
//
// The routing mesh needs IPVS, which some kernels lack. A proxy on m1 replaces it: for each
// connection, it looks up the site's tasks in Swarm's DNS, and dials one over an overlay network.
func (r *faultRig) formSwarm() {
	first := r.hosts[0]
	r.run(first, "docker swarm init --advertise-addr "+first.addr)
	for i := 1; i < len(r.hosts); i++ {
		role := "worker"
		if i < swarmManagers {
			role = "manager"
		}
		token := r.run(first, "docker swarm join-token --quiet "+role)
		r.run(r.hosts[i], "docker swarm join --token "+token+" "+first.addr)
	}

	// With this DNS server, the lookup of a service without tasks fails at once.
	r.run(first, "docker network create --driver overlay --attachable services")
	r.run(first, "docker run -d --pull never --network services --dns 127.0.0.1 -p "+r.client.port+":80 tiny:1 forward site:80")
}

// runSite starts the site on m2, or on m2 and m3, without a constraint that would keep it there.
func (r *faultRig) runSite(f siteFault) {
	replicas, publish := 1, "--ingress 8080:80"
	if f.siblings {
		replicas = 2
	}
	if f.domain {
		publish = "--domain " + siteDomain + ":80,http,allow=all"
	}

	for i, h := range r.hosts {
		if i == 0 || i > replicas {
			r.manage("orch node cordon "+h.name, "docker node update --availability pause "+h.name)
			defer r.manage("orch node resume "+h.name, "docker node update --availability active "+h.name)
		}
	}

	image := "--pull never tiny:1"
	if r.registry != nil {
		image = registryImage
	}

	flags := fmt.Sprintf("--name site --replicas %d ", replicas)
	r.manage("orch run "+flags+publish+" "+image+" site 80",
		createService+flags+"--network services --endpoint-mode dnsrr "+imageID("tiny:1")+" site 80")
	for _, h := range r.hosts[1 : 1+replicas] {
		r.await(h, "docker ps --no-trunc | grep 'site 80'")
	}
	r.client.awaitSite(r.b, r.hosts[0].addr)
}

// imageID returns a shell expression for the ID of an image. Given a name, Swarm would query a registry.
func imageID(tag string) string { return "$(docker image inspect --format '{{.Id}}' " + tag + ")" }

// copyImage copies an image from m1 to the other hosts, so that it has the same ID everywhere.
func (r *faultRig) copyImage(tag string) {
	archive, err := r.hosts[0].shell(r.b.Context(), "docker save "+tag).Output()
	must(r.b, err)
	for _, h := range r.hosts[1:] {
		load := h.shell(r.b.Context(), "docker load")
		load.Stdin = bytes.NewReader(archive)
		must(r.b, load.Run())
	}
}

// manage runs the command line for the rig's orchestrator on m1.
func (r *faultRig) manage(forOrch, forSwarm string) {
	r.b.Helper()
	line := forOrch
	if r.swarm {
		line = forSwarm
	}
	r.run(r.hosts[0], line)
}

// run runs a command line that has to succeed, and returns its output.
func (r *faultRig) run(h faultHost, line string) string {
	r.b.Helper()
	out, err := h.shell(rig.Deadline(r.b, rig.Patience), line).CombinedOutput()
	if err != nil {
		r.b.Fatalf("%s$ %s: %v\n%s", h.name, line, err, out)
	}
	fmt.Fprintf(r.b.Output(), "%s$ %s\n%s", h.name, line, out)
	return strings.TrimSpace(string(out))
}

// await repeats a command line until it succeeds.
func (r *faultRig) await(h faultHost, line string) {
	r.b.Helper()
	rig.PollCommand(r.b.Context(), r.b, h.name+"$ "+line, 2*rig.EngineTime, func(ctx context.Context) error {
		return h.shell(ctx, line).Run()
	})
}

func (r *faultRig) pause(d time.Duration) { must(r.b, lab.Pause(r.b.Context(), d)) }

// logState adds to the transcript what is needed to explain a result.
func (r *faultRig) logState() {
	if r.swarm {
		r.run(r.hosts[0], "timeout 2 docker service ps site || true") // the swarm may lack a quorum
		return
	}

	r.run(r.hosts[0], "orch status; orch ps --all --no-trunc; orch events -o ndjson")
	for _, m := range r.machines {
		fmt.Fprintf(r.b.Output(), "the agent's log on %s:\n%s", m.Name, m.Log.String())
	}
}

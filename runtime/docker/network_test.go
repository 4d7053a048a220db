package docker_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/network"
	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
)

// netRig is a rig whose node has a network, with a name server for it. Its tests cannot be parallel: a node
// removes its networks in other clusters, and all gateways have one image.
type netRig struct {
	rig
	cfg     docker.Config
	gateway runtime.Gateway
	dns, db netip.Addr // the addresses of the name server, and of the name db
}

func newNetRig(t *testing.T) *netRig {
	t.Helper()
	cli, program := dockertest.Client(t), dockertest.Program(t)
	r := &netRig{cli: cli, image: dockertest.SharedImage(t, cli), cluster: dockertest.Cluster(t, cli)}
	folder := filepath.Join(t.TempDir(), strings.Repeat("long", 30), "gateway") // longer than the path of a socket may be
	r.cfg = docker.Config{Cluster: r.cluster, Node: node, Key: key, Gateway: folder, GatewayProgram: program}
	r.restart(t)
	return r
}

// restart opens the network as the next agent.
func (r *netRig) restart(t *testing.T) {
	t.Helper()
	r.Driver = newDriver(t, r.cfg)
	g, err := r.OpenNetwork(t.Context())
	testkit.Must(t, err)
	t.Cleanup(func() { g.Close() })
	r.gateway = g
	r.dns = g.Addresses().Addr().Next()
	r.db = r.dns.Next()
	queries, err := g.ListenPacket(netip.AddrPortFrom(r.dns, 53))
	testkit.Must(t, err)
	started := make(chan struct{})
	server := &dns.Server{PacketConn: queries, Handler: nameServer(r.db), NotifyStartedFunc: func() { close(started) }}
	ended := make(chan error)
	go func() { ended <- server.ActivateAndServe() }()
	<-started
	t.Cleanup(func() { g.Close(); <-ended })
}

// nameServer knows the name db alone.
func nameServer(db netip.Addr) dns.HandlerFunc {
	return func(w dns.ResponseWriter, query *dns.Msg) {
		m := new(dns.Msg).SetReply(query)
		switch q := query.Question[0]; {
		case q.Name != "db.":
			m.Rcode = dns.RcodeNameError
		case q.Qtype == dns.TypeA:
			m.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 60}, A: db.AsSlice()}}
		}
		_ = w.WriteMsg(m) // without an answer the test fails
	}
}

// listen answers each connection to the port of db with that text.
func (r *netRig) listen(t *testing.T, port uint16, text string) net.Listener {
	t.Helper()
	l, err := r.gateway.Listen(netip.AddrPortFrom(r.db, port))
	testkit.Must(t, err)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			fmt.Fprintln(c, text)
			c.Close()
		}
	}()
	return l
}

// task returns the spec of a task in the network.
func (r *netRig) task(job string, steps ...string) runtime.Spec {
	spec := r.spec(job, steps...)
	spec.DNS = r.dns
	return spec
}

// said waits until a task has ended, and returns what it has written: first stdout, then stderr,
// since Docker reads the two apart and may mix up their lines.
func (r *netRig) said(t *testing.T, id string) string {
	t.Helper()
	drivertest.AwaitExit(t, r, id)
	return strings.Join(append(r.texts(t, id, "stdout"), r.texts(t, id, "stderr")...), "\n")
}

// TestNetwork has several agents after each other open one network.
func TestNetwork(t *testing.T) {
	r := newNetRig(t)
	t.Run("names", r.testNames)
	t.Run("restart of the agent", r.testRestart)
	t.Run("end of the gateway", r.testEnd)
	t.Run("ports", r.testListens)
	t.Run("clients", r.testClients)
	t.Run("probe container", r.testProbeContainer)
	t.Run("removal", r.testRemoval)
	t.Run("death of the node", r.testDeath)
	t.Run("another cluster", r.testOtherCluster)
	t.Run("removal in another cluster", r.testRemovalInOtherCluster)
}

func (r *netRig) testNames(t *testing.T) {
	r.restart(t)
	r.listen(t, 5432, "hello from db")
	other := r.task("other", "sleep")
	other.Options.Hostname = "db" // which hides no service
	namesake := r.start(t, other)
	plain := r.task("client", "lookup", "db", "get", "db:5432", "get", "db:5433")
	secret := r.task("secret", plain.Command...)
	secret.Secrets = []runtime.SecretFile{{Path: "/run/secrets/password", Mode: 0o444, Value: []byte("hunter2")}}
	want := fmt.Sprintf("db %s\nhello from db\ntiny: get: dial tcp %s:5433: connect: connection refused", r.db, r.db)
	for _, spec := range []runtime.Spec{plain, secret} {
		if got := r.said(t, r.start(t, spec).ID); got != want {
			t.Errorf("the task %s has written\n%s\nwant\n%s", spec.Labels.Job, got, want)
		}
	}
	r.stop(t, namesake.ID)
}

// testRestart has a task connect while there is no agent.
func (r *netRig) testRestart(t *testing.T) {
	r.restart(t)
	r.listen(t, 5432, "hello from the first agent")
	r.gateway.Close()
	late := r.start(t, r.task("late", "out", "connecting", "get", r.db.String()+":5432"))
	r.awaitTexts(t, late.ID, 1) // it connects
	r.restart(t)
	r.listen(t, 5432, "hello from the second agent")
	if got := r.said(t, late.ID); got != "connecting\nhello from the second agent" {
		t.Errorf("the task has written %q", got)
	}
}

// testEnd kills the gateway.
func (r *netRig) testEnd(t *testing.T) {
	r.restart(t)
	testkit.Must(t, r.cli.ContainerKill(t.Context(), docker.NetworkName(r.cluster, node)+"-gateway", "KILL"))
	select {
	case <-r.gateway.Done():
	case <-time.After(soon):
		t.Fatal("Done is not closed although the gateway has ended")
	}
	if l, err := r.gateway.Listen(netip.AddrPortFrom(r.db, 1)); err == nil {
		t.Errorf("Listen in a gateway that has ended: %v, want an error", l.Addr())
	}
	r.restart(t)
	r.listen(t, 5432, "hello from the next gateway")
	c := r.start(t, r.task("again", "get", "db:5432"))
	if got := r.said(t, c.ID); got != "hello from the next gateway" {
		t.Errorf("the task has written %q", got)
	}
	if list, err := r.List(t.Context()); err != nil ||
		slices.ContainsFunc(list, func(c runtime.Container) bool { return c.Labels.Job == "" }) {
		t.Errorf("List = %+v, %v, want only tasks", list, err)
	}
}

// testListens has a task that closes a connection and then listens, and reads on which port.
func (r *netRig) testListens(t *testing.T) {
	r.restart(t)
	changes := drivertest.Watch(t, r)
	db, err := r.gateway.Listen(netip.AddrPortFrom(r.db, 5432))
	testkit.Must(t, err)
	server := r.start(t, r.task("server", "get", r.db.String()+":5432", "listen", "8080"))
	asks, err := db.Accept()
	testkit.Must(t, err)
	if c, _ := drivertest.Find(t, r, server.ID); c.Listens == nil || len(c.Listens) > 0 {
		t.Errorf("a task that has only a connection listens on %#v, want a list that is empty but not nil", c.Listens)
	}
	asks.Close()
	containers := netip.PrefixFrom(server.Address, r.gateway.Addresses().Bits()).Masked()
	if !server.Address.IsValid() || containers == r.gateway.Addresses() {
		t.Errorf("the task has the address %s, want one that is not of the gateway", server.Address)
	}
	changes.Await("the task listens on 8080 alone", func() bool {
		c, _ := drivertest.Find(t, r, server.ID)
		return slices.Equal(c.Listens, []uint16{8080}) && c.Address == server.Address
	})
	if c, _ := drivertest.Find(t, newDriver(t, r.cfg), server.ID); !slices.Equal(c.Listens, []uint16{8080}) {
		t.Errorf("the next agent sees at first that the task listens on %d, want 8080", c.Listens)
	}
	conn, err := r.gateway.Dial(t.Context(), netip.AddrPort{}, netip.AddrPortFrom(server.Address, 8080))
	testkit.Must(t, err)
	defer conn.Close()
	if b, err := io.ReadAll(conn); err != nil || string(b) != "hello\n" {
		t.Errorf("the task has said %q, %v", b, err)
	}
	if err := r.RemoveNetwork(t.Context()); err == nil || !strings.Contains(err.Error(), docker.NameOf(server.Labels)) {
		t.Errorf("RemoveNetwork: %v, want an error that names the task in it", err)
	}
	r.stop(t, server.ID)
}

// testClients has a server that tells its clients which address they have.
func (r *netRig) testClients(t *testing.T) {
	r.restart(t)
	server := r.start(t, r.task("greeter", "greet", "25"))
	at := netip.AddrPortFrom(server.Address, 25)
	ask := func(client netip.AddrPort) string {
		t.Helper()
		var b []byte
		testkit.Await(t, "the server answers", func() bool {
			c, err := r.gateway.Dial(t.Context(), client, at)
			if err != nil {
				return false
			}
			defer c.Close()
			b, err = io.ReadAll(c)
			return err == nil
		})
		return strings.TrimSpace(string(b))
	}
	gateway, _, _ := strings.Cut(ask(netip.AddrPort{}), ":")
	if got := ask(netip.MustParseAddrPort("203.0.113.9:4711")); got != "203.0.113.9:4711" {
		t.Errorf("the server sees %s, want 203.0.113.9:4711", got)
	}
	for client, want := range map[string]string{
		"203.0.113.9:4711":          "203.0.113.9", // again from the same port
		"[::ffff:203.0.113.10]:400": "203.0.113.10",
		"[2001:db8::1]:400":         gateway,
		"127.0.0.1:400":             gateway,
		// The server would answer a neighbour directly, and that one would know nothing of the connection.
		netip.AddrPortFrom(server.Address.Next(), 400).String(): gateway,
	} {
		for range 3 {
			if got := ask(netip.MustParseAddrPort(client)); !strings.HasPrefix(got, want+":") {
				t.Errorf("the server sees %s as %s, want %s", client, got, want)
			}
		}
	}
	r.stop(t, server.ID)
}

// testProbeContainer checks that the container answers, and is removed after the probe, or else by the next agent.
func (r *netRig) testProbeContainer(t *testing.T) {
	wantGone := func(when string) {
		if _, err := r.cli.ContainerInspect(t.Context(), docker.NetworkName(r.cluster, node)+"-selftest"); !cerrdefs.IsNotFound(err) {
			t.Errorf("%s: got %v, want that the container is gone", when, err)
		}
	}

	r.restart(t)
	gateway := r.gateway.(runtime.BridgeGateway)
	testkit.Must(t, gateway.WithProbeContainer(t.Context(), func(address netip.Addr) {
		_, err := gateway.Dial(t.Context(), netip.AddrPort{}, netip.AddrPortFrom(address, runtime.ProbePort))
		if !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("got %v, want a refused connection", err)
		}
	}))
	wantGone("after the probe")

	testkit.Must(t, gateway.WithProbeContainer(t.Context(), func(netip.Addr) {
		r.restart(t)
		wantGone("after a restart of the agent")
	}))
}

// testRemoval checks that nothing is left but tasks that have ended.
func (r *netRig) testRemoval(t *testing.T) {
	r.restart(t)
	gateway := r.inspect(t, docker.NetworkName(r.cluster, node)+"-gateway")
	for range 2 { // the second time there is none
		if err := r.RemoveNetwork(t.Context()); err != nil {
			t.Errorf("RemoveNetwork: %v", err)
		}
	}
	<-r.gateway.Done()
	networks, err := r.cli.NetworkList(t.Context(), network.ListOptions{
		Filters: filters.NewArgs(filters.Arg("name", docker.NetworkName(r.cluster, node))),
	})
	if err != nil || len(networks) != 0 {
		t.Errorf("there are the networks %+v, %v", networks, err)
	}
	if _, err := r.cli.ContainerInspect(t.Context(), gateway.ID); !cerrdefs.IsNotFound(err) {
		t.Errorf("the gateway: %v, want that it is gone", err)
	}
	if _, err := r.cli.ImageInspect(t.Context(), gateway.Config.Image); !cerrdefs.IsNotFound(err) {
		t.Errorf("its image: %v, want that it is gone", err)
	}
	if _, err := os.Stat(r.cfg.Gateway); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("its folder: %v, want that it is gone", err)
	}
}

// testDeath has another node end the last task of this one.
func (r *netRig) testDeath(t *testing.T) {
	r.restart(t)
	c := r.start(t, r.task("left", "sleep"))
	testkit.Must(t, r.open(t, "12D3KooWOther").Reap(t.Context(), c))
	<-r.gateway.Done()
	name := docker.NetworkName(r.cluster, node)
	if _, err := r.cli.NetworkInspect(t.Context(), name, network.InspectOptions{}); !cerrdefs.IsNotFound(err) {
		t.Errorf("the network: %v, want that it is gone", err)
	}
}

// testOtherCluster has the node join another cluster, where it needs no network of the first one.
func (r *netRig) testOtherCluster(t *testing.T) {
	r.restart(t)
	first := docker.NetworkName(r.cluster, node)
	r.cfg.Cluster = dockertest.Cluster(t, r.cli)
	r.restart(t)
	if _, err := r.cli.NetworkInspect(t.Context(), first, network.InspectOptions{}); !cerrdefs.IsNotFound(err) {
		t.Errorf("the first network: %v, want that it is gone", err)
	}
	if _, err := r.cli.ContainerInspect(t.Context(), first+"-gateway"); !cerrdefs.IsNotFound(err) {
		t.Errorf("the first gateway: %v, want that it is gone", err)
	}
}

// testRemovalInOtherCluster covers a node that joins another cluster, and leaves it before opening a network there.
func (r *netRig) testRemovalInOtherCluster(t *testing.T) {
	r.cfg.Cluster = dockertest.Cluster(t, r.cli)
	r.restart(t)
	first := docker.NetworkName(r.cfg.Cluster, node)

	r.cfg.Cluster = dockertest.Cluster(t, r.cli)
	testkit.Must(t, newDriver(t, r.cfg).RemoveNetwork(t.Context()))

	if _, err := r.cli.NetworkInspect(t.Context(), first, network.InspectOptions{}); !cerrdefs.IsNotFound(err) {
		t.Errorf("inspecting the first network: got the error %v, want not found", err)
	}
}

// TestNetworkOfAProgramWithLibraries has a program as go install makes it where there is a C compiler.
func TestNetworkOfAProgramWithLibraries(t *testing.T) {
	cli, program := dockertest.Client(t), filepath.Join(t.TempDir(), "tiny")
	build := exec.Command("go", "build", "-o", program, "./tinyimage/tiny")
	build.Env = append(os.Environ(), "CGO_ENABLED=1")
	if out, err := build.CombinedOutput(); err != nil {
		t.Skipf("this machine cannot build with cgo: %v\n%s", err, out)
	}
	d := newDriver(t,
		docker.Config{Cluster: dockertest.Cluster(t, cli), Node: node, Key: key, Gateway: t.TempDir(), GatewayProgram: program})
	g, err := d.OpenNetwork(t.Context())
	testkit.Must(t, err)
	defer g.Close()
	l, err := g.Listen(netip.AddrPortFrom(g.Addresses().Addr().Next(), 80))
	testkit.Must(t, err)
	l.Close()
}

func TestResolvConf(t *testing.T) {
	const own = "# of this machine\nnameserver 192.168.1.1\nsearch  corp.example lan\noptions ndots:5 edns0\n"
	want := "nameserver 172.18.8.1\noptions ndots:0\nsearch corp.example lan\n"
	if got := docker.ResolvConfOf(own, netip.MustParseAddr("172.18.8.1")); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// onMachine is a variable that is set in the process that TestNetworkOfAMachine starts.
const onMachine = "ORCH_TEST_ON_MACHINE"

// TestNetworkOfAMachine runs itself again on a machine of its own. That machine has a firewall that drops what
// is not allowed, and a neighbour in the range from which engines take subnets. Its engine restarts, and gets another default
// address for ports.
func TestNetworkOfAMachine(t *testing.T) {
	t.Parallel()
	if os.Getenv(onMachine) != "" {
		restartEngine(t)
		return
	}
	machine := dockertest.NewSecond(t, dockertest.SecondConfig{Machine: "shore", DaemonJSON: `{"ip": "172.18.5.1"}`})
	for _, args := range []string{
		"iptables -P INPUT DROP", "iptables -P FORWARD DROP", "iptables -A INPUT -m conntrack --ctstate ESTABLISHED -j ACCEPT",
		"ip link add lan type bridge", "ip addr add 172.18.5.1/24 dev lan", "ip link set lan up",
	} {
		if out, err := machine.Inside(t.Context(), strings.Fields(args)...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v %s", args, err, out)
		}
	}
	folder, err := os.Getwd()
	testkit.Must(t, err)
	again := machine.Inside(t.Context(), "sh", "-c", `cd "$0" && exec "$@"`, folder, os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	again.Env = append(os.Environ(), onMachine+"=1", "DOCKER_HOST="+machine.Host())
	again.Stderr = os.Stderr
	in, err := again.StdinPipe()
	testkit.Must(t, err)
	out, err := again.StdoutPipe()
	testkit.Must(t, err)
	testkit.Must(t, again.Start())
	for said := bufio.NewScanner(out); said.Scan(); {
		if said.Text() != "restart the engine" {
			t.Log(said.Text())
			continue
		}
		machine.Stop()
		machine.Configure(restrictedPorts())
		machine.Start()
		fmt.Fprintln(in, "done")
	}
	if err := again.Wait(); err != nil {
		t.Errorf("on the machine: %v", err)
	}
}

// restrictedPorts returns a daemon.json that keeps published ports on 127.0.0.2: only those of new networks, if the engine can do that.
func restrictedPorts() string {
	if dockertest.DefaultFlavor() == dockertest.Oldest {
		return `{"ip": "127.0.0.2"}`
	}
	return `{"ip": "172.18.5.1", "default-network-opts": {"bridge": {"com.docker.network.bridge.host_binding_ipv4": "127.0.0.2"}}}`
}

func restartEngine(t *testing.T) {
	r := newNetRig(t)
	publishesOn := func(want string) {
		t.Helper()
		if got, err := r.DefaultHostIP(t.Context()); err != nil || got.String() != want {
			t.Errorf("the default address for ports is %s (%v), want %s", got, err, want)
		}
	}
	publishesOn("172.18.5.1")
	if lan := netip.MustParsePrefix("172.18.0.0/16"); lan.Contains(r.dns) {
		t.Errorf("the gateway has the addresses %s, which are those of a neighbour", r.gateway.Addresses())
	}
	talk := func(job string) {
		t.Helper()
		r.listen(t, 5432, "hello from db")
		c := r.start(t, r.task(job, "get", "db:5432"))
		if got := r.said(t, c.ID); got != "hello from db" {
			t.Errorf("the task %s has written %q", job, got)
		}
	}
	talk("before")
	name := docker.NetworkName(r.cluster, node) + "-gateway"
	before := r.inspect(t, name)
	fmt.Println("restart the engine")
	if _, err := fmt.Scanln(new(string)); err != nil {
		t.Fatal(err)
	}
	<-r.gateway.Done()
	r.restart(t)
	talk("after")
	publishesOn("127.0.0.2")
	if after, err := r.cli.ContainerInspect(t.Context(), name); err != nil || after.ID != before.ID {
		t.Errorf("the gateway is %.12s, want %.12s, which the engine has started again (%v)", after.ID, before.ID, err)
	}
}

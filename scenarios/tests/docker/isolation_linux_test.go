package docker_test

import (
	"context"
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// withoutNetAdmin begins a command line whose program may not change nftables.
const withoutNetAdmin = "setpriv --bounding-set -net_admin "

// isolationRig is two machines with the projects shop and blog. The network back of shop is internal.
type isolationRig struct {
	t            *testing.T
	a, b         *rig.Machine
	web, db, app tenant // on a: on front and back, on back, and of blog
	oldGateway   string // the container that an earlier release has left on b
}

// TestDockerIsolation isolates a cluster whose tasks run, and wants its networks apart through all that happens then.
func TestDockerIsolation(t *testing.T) {
	rig.ParallelLong(t)
	ctx := rig.Deadline(t, 7*rig.Patience)
	r := newIsolationRig(ctx, t)
	for _, step := range []func(context.Context){
		r.isolate, r.kindsOfTasks, r.removeJob, r.flushRules, r.killAgent, r.reloadAgent, r.restartEngine, r.secondAgent, r.openAgain,
		r.startWithoutFilter,
	} {
		step(ctx)
	}
}

// A task that starts while Docker has no address range for the node's network runs on the default bridge, where no filter applies.
func TestDockerIsolationNamesUnfilteredTasks(t *testing.T) {
	t.Parallel()
	ctx := rig.Deadline(t, 3*rig.Patience)
	m := rig.NewNetwork(t).Machine("a", "203.0.113.1/24")
	m.Stop()
	m.Configure(`{"bip": "198.51.100.1/24", "default-address-pools": [{"base": "192.0.2.0/24", "size": 24}]}`)
	m.Start()
	rig.HaveImage(t, m.Host(), "tiny:1")
	m.Must("docker network create all-addresses")
	m.Begin(ctx, "orch start")
	m.Shows(ctx, "orch nodes", "ready")
	m.Must("orch run --name early --pull never --stop-timeout 1s --update-monitor 0s tiny:1 echo 7")
	m.Shows(ctx, "orch status", "no free address ranges")

	m.Must("docker network rm all-addresses")
	stopAgent(m)
	m.Agent(ctx, "orch start")
	refuses(m, ctx, t, "orch network isolate --yes", "default bridge", "orch restart early")
	m.Shows(ctx, "orch status", "tasks of early started while")

	m.Must("orch restart early")
	m.Shows(ctx, "orch network isolate --yes 2>&1", "the cluster is isolated") // once the old container has stopped
}

func newIsolationRig(ctx context.Context, t *testing.T) *isolationRig {
	lan := rig.NewNetwork(t)
	r := &isolationRig{t: t, a: lan.Machine("a", "203.0.113.1/24"), b: lan.Machine("b", "203.0.113.2/24")}
	r.b.Must(rig.TinyProgram(t) + " names 203.0.113.2 >/dev/null 2>&1 &") // it ends with the machine
	for _, m := range []*rig.Machine{r.a, r.b} {
		rig.HaveImage(t, m.Host(), "tiny:1")
		useDNSServer(m, "203.0.113.2")
	}
	systemd := listenPacket(r.a, "unixgram", "@systemd") // without one, an agent cannot be reloaded
	go func() { _, _ = io.Copy(io.Discard, systemd.(net.Conn)) }()
	r.a.Env = append(r.a.Env, "NOTIFY_SOCKET=@systemd", "ORCH_DRIVERS=docker,process", "ORCH_ALLOW=host-mounts")

	useThisBuild := useRelease(r.b, releasetest.V04)
	r.b.Agent(ctx, "orch start")
	r.oldGateway = strings.TrimSpace(r.b.Types(ctx, "docker ps -q").Stdout)
	stopAgent(r.b)
	useThisBuild()
	r.b.Agent(ctx, "orch start")
	r.a.Agent(ctx, "orch join 203.0.113.2 --token-file -", r.b.Types(ctx, "orch token").Stdout)

	r.run("a", "shop-web", "--network front,back --ingress 8007:7 -p 8008:7 -v /sys:/sys:ro tiny:1 echo 7") // as monitoring programs do
	r.run("a", "shop-db", "--network back -l orch.internal-networks=back tiny:1 echo 7")
	r.run("b", "shop-far", "--network back tiny:1 echo 7")
	r.run("a", "blog-app", "tiny:1 echo 7")
	r.run("b", "blog-far", "-p 7:7 -p 7:7/udp tiny:1 echo 7")
	r.findTenants(ctx)
	return r
}

// run starts a job of the project with which its name begins, on a node.
func (r *isolationRig) run(node, job, rest string) {
	r.t.Helper()
	project, _, _ := strings.Cut(job, "-")
	if strings.HasSuffix(rest, "echo 7") {
		rest = "--expose 7/udp " + rest
	}
	r.a.Must("orch run -d --constraint node.hostname==" + node + " --project " + project + " --name " + job + " " + rest)
}

func (r *isolationRig) findTenants(ctx context.Context) {
	r.web = newTenant(r.a, ctx, "shop-web")
	r.db = newTenant(r.a, ctx, "shop-db")
	r.app = newTenant(r.a, ctx, "blog-app")
}

// allowed returns passages that are open even without an agent.
func (r *isolationRig) allowed() []passage {
	return append(r.web.to(r.db.address, "203.0.113.2"), r.web.byBroadcast(r.db), r.web.toName("outside.test"))
}

// forbidden returns passages that isolation closes.
func (r *isolationRig) forbidden() []passage {
	return slices.Concat(r.app.to("shop-db", "shop-far", r.db.address, r.web.address),
		r.db.to("203.0.113.2"), []passage{r.app.byBroadcast(r.db), r.db.over("tcp", "203.0.113.1:8007"), r.db.toName("outside.test")})
}

func (r *isolationRig) wantApart(ctx context.Context) {
	r.t.Helper()
	awaitOpen(ctx, r.t, r.allowed()...)
	wantClosed(r.t, r.forbidden()...)
}

func (r *isolationRig) isolate(ctx context.Context) {
	t := r.t
	kept, lost := r.web.hold(ctx, t, "shop-db:7"), r.app.hold(ctx, t, "shop-db:7")
	service, _, _ := net.SplitHostPort(lost.RemoteAddr().String())
	r.db.linkLocal(r.a, "1")
	allowed := r.web.to("shop-db", "shop-far", service, "fe80::1%"+r.web.linkLocal(r.a, "2"))
	forbidden := r.app.to(service, "fe80::1%"+r.app.linkLocal(r.a, "3"))
	awaitOpen(ctx, t, slices.Concat(forbidden, r.forbidden())...)
	prints(r.a, ctx, "nft list tables", 0, "orch-")
	r.a.Shows(ctx, "orch network isolate --dry-run", "blog-app -> shop-far")
	prints(r.b, ctx, "docker ps", 1, r.oldGateway)

	r.a.Shows(ctx, "orch status", "the cluster is open") // an earlier release has created it
	r.a.Must("orch network isolate --yes && nft list ruleset bridge")
	prints(r.b, ctx, "docker ps", 0, r.oldGateway)
	awaitCut(t, lost)
	must(t, bounce(kept, rig.EngineTime))
	wantClosed(t, forbidden...)
	r.wantApart(ctx)
	r.a.Shows(ctx, "orch services --no-trunc", `refused blog-app \(`)
	r.a.Shows(ctx, "orch explain blog-app", `refused \(no shared network\)`)
	client := tenant{job: "a client", namespace: "/proc/" + r.b.PID() + "/ns/net"}
	awaitOpen(ctx, t, append(allowed, r.app.over("tcp", "203.0.113.1:8007"),
		client.over("tcp", "203.0.113.1:8007"), client.over("tcp", "203.0.113.2:8007"), client.over("tcp", "203.0.113.1:8008"))...)
}

func (r *isolationRig) kindsOfTasks(ctx context.Context) {
	t, a := r.t, r.a
	r.run("a", "shop-site", "--network back --health-tcp :80 --domain shop.lan:80,http,allow=all tiny:1 site 80")
	r.run("a", "shop-side", "--network container:shop-db tiny:1 sleep")
	r.run("a", "pool-db", "--driver process -p 9000 --network front,pool -- "+rig.TinyProgram(t)+" listen 9000")
	browser := (&internet{t: t, outside: r.b}).client(a, false)
	rig.Eventually(ctx, t, "the domain of an internal task is served", rig.EngineTime, func(ctx context.Context) error {
		_, _, err := browse(ctx, browser, "http://shop.lan")
		return err
	})
	side := newTenant(a, ctx, "shop-side")
	awaitOpen(ctx, t, append(side.to("shop-far", r.web.address), r.web.over("tcp", "pool-db:9000"))...)
	wantClosed(t, append(side.to("blog-far", "203.0.113.2"), r.app.over("tcp", "pool-db:9000"))...)

	// The first act of a batch task is a connection. Its project has a db, but only the process of that name is on its network.
	r.run("a", "shop-once", "--type batch --network pool tiny:1 get db:9000")
	a.Shows(ctx, "orch logs shop-once", "hello")
	r.run("a", "blog-tool", "--type batch --driver process --needs shop-site -- "+
		`bash -c 'exec 3<>/dev/tcp/$SHOP_SITE_HOST/$SHOP_SITE_PORT && printf "GET / HTTP/1.0\r\n\r\n" >&3 && cat <&3'`)
	a.Shows(ctx, "orch logs blog-tool", "200 OK")

	a.Must("docker pause " + r.app.id + " " + r.web.id) // the test opens their sockets
	a.Shows(ctx, "orch services --no-trunc", `shop-web.*paused`)
	awaitOpen(ctx, t, r.web.to("shop-db", r.db.address)...)
	wantClosed(t, r.app.to("shop-db", r.db.address)...)
	a.Must("docker unpause " + r.app.id + " " + r.web.id)
	a.Must("orch rm shop-site shop-side pool-db shop-once blog-tool")
}

// removeJob wants a task to keep its networks while it stops, and the heir of its address to get none of them.
func (r *isolationRig) removeJob(ctx context.Context) {
	t, a := r.t, r.a
	prints(a, ctx, "docker ps --filter label=orch.job", 3, "tiny:1")
	r.run("a", "shop-slow", "--network back --stop-timeout 5m tiny:1 ignore echo 7")
	slow := newTenant(a, ctx, "shop-slow")
	awaitOpen(ctx, t, r.web.to(slow.address)...)
	a.Must("orch rm -d shop-slow")
	wantClosed(t, slow.to("blog-app", r.app.address, "203.0.113.2")...)
	awaitOpen(ctx, t, slow.to("shop-db", r.db.address)...)

	a.Must("docker kill " + slow.id)
	prints(a, ctx, "docker network inspect $(docker network ls -qf label=orch.network.node)", 0, slow.address+"/")
	prints(a, ctx, "docker ps", 0, "shop-slow")
	a.Must("docker run -d --name heir -l orch.job=heir --network $(docker network ls -qf label=orch.network.node) tiny:1 sleep")
	heir := newTenant(a, ctx, "heir")
	heir.resolver = slow.resolver
	if heir.address != slow.address {
		t.Fatalf("the next container: got the address %s, want %s", heir.address, slow.address)
	}
	wantClosed(t, heir.to("shop-db", r.db.address, "203.0.113.2")...)
	a.Must("docker rm -f heir")
}

func (r *isolationRig) flushRules(ctx context.Context) {
	r.a.Must("nft flush ruleset bridge")
	prints(r.a, ctx, "nft list tables", 1, "orch-")
	r.wantApart(ctx)
}

// killAgent has the agent dead until the gateway answers DNS queries in its place.
func (r *isolationRig) killAgent(ctx context.Context) {
	r.a.Off()
	r.wantApart(ctx)
	r.a.Agent(ctx, "orch start")
	awaitOpen(ctx, r.t, r.web.to("shop-db", "shop-far")...)
	r.wantApart(ctx)
}

// reloadAgent forbids one of two connections that an old agent carries.
func (r *isolationRig) reloadAgent(ctx context.Context) {
	t, old := r.t, r.a
	kept, lost := r.db.hold(ctx, t, "shop-web:7"), r.db.hold(ctx, t, "shop-far:7")
	pid := strings.TrimSpace(old.Types(ctx, "cat /run/agent").Stdout)
	r.a = sibling(old, "a")
	t.Cleanup(r.a.Off)
	r.a.Begin(ctx, "env RELOAD_PREDECESSOR="+pid+" orch start 3>/run/reloaded")
	r.a.Shows(ctx, "wc -c /run/reloaded", "^1 ")
	must(t, bounce(lost, rig.EngineTime))
	r.a.Must("orch update -d shop-far --network front")
	awaitCut(t, lost)
	must(t, bounce(kept, rig.EngineTime))
	r.wantApart(ctx)
	old.Must("kill -KILL " + pid)
	ends(old, rig.EngineTime)
}

func (r *isolationRig) restartEngine(ctx context.Context) {
	r.a.Stop()
	r.a.Start()
	r.findTenants(ctx)
	awaitOpen(ctx, r.t, slices.Concat(r.web.to("shop-db"), r.app.to("blog-far"))...)
	r.wantApart(ctx)
}

// secondAgent adds a node on the engine of b, at first without the right to filter.
func (r *isolationRig) secondAgent(ctx context.Context) {
	t := r.t
	c := sibling(r.b, "c", "ORCH_DATA_DIR=/var/lib/c", "ORCH_PORTS=7170", "ORCH_NAME=c")
	r.b.Must("cp /run/agent /run/first")
	defer r.b.Must("cp /run/first /run/agent")
	defer c.Off()
	c.Begin(ctx, withoutNetAdmin+"orch join 203.0.113.1 --token-file -", r.a.Types(ctx, "orch token").Stdout)
	r.a.Shows(ctx, "orch status", `cannot run containers \(networks cannot be isolated: the agent must run as root`)
	r.run("c", "blog-next", "tiny:1 echo 7")
	r.a.Shows(ctx, "orch explain blog-next", `c: cannot filter traffic for the isolated cluster \(the agent must run as root\)`)
	rig.Says(t, "orch join", c.Log.String(), "this node will run no containers", "orch network open")
	prints(r.b, ctx, "docker ps -a", 0, "blog-next")

	c.Off()
	c.Begin(ctx, "orch start")
	next, far := newTenant(c, ctx, "blog-next"), newTenant(r.b, ctx, "shop-far")
	awaitOpen(ctx, t, slices.Concat(next.to("blog-far"), far.to("shop-web"))...)
	wantClosed(t, next.to("shop-far", far.address)...)
	prints(r.b, ctx, "nft list tables", 2, "orch-")
	r.a.Must("orch rm blog-next")
	c.Must("ORCH_API=127.0.0.1:7170 orch leave")
	ends(c, rig.EngineTime)
	prints(r.b, ctx, "nft list tables", 1, "orch-")
}

func (r *isolationRig) openAgain(ctx context.Context) {
	r.a.Must("orch network open")
	awaitOpen(ctx, r.t, r.forbidden()...)
	prints(r.a, ctx, "nft list tables", 0, "orch-")

	r.a.Must("orch network isolate --yes")
	prints(r.a, ctx, "nft list tables", 1, "orch-")
	r.a.Off()
	r.a.Must("orch unfilter $(docker network ls -f label=orch.network.node --format '{{.Name}}')") // as orch uninstall does
	prints(r.a, ctx, "nft list tables", 0, "orch-")
}

// startWithoutFilter creates a cluster whose first node cannot filter.
func (r *isolationRig) startWithoutFilter(ctx context.Context) {
	const project = "services: {web: {image: 'tiny:1', command: [sleep]}}"
	r.a.Agent(ctx, withoutNetAdmin+"orch start --data-dir /var/lib/limited")
	r.a.Must("orch deploy --pull never -p first -f -", project)
	r.a.Must("orch run --rm --pull never tiny:1 out done")

	refused := r.a.Types(ctx, "orch deploy --pull never -p second -f -", project)
	rig.Says(r.t, "a second project", refused.Stderr, "nothing was changed", "orch network isolate", "orch network open")
}

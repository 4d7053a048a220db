package scenarios_test

import (
	"context"
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
)

// withoutNetAdmin begins a command line whose program may not change nftables.
const withoutNetAdmin = "setpriv --bounding-set -net_admin "

// isolationRig is two machines with the projects shop and blog. The network back of shop is internal.
type isolationRig struct {
	t            *testing.T
	a, b         *machine
	web, db, app tenant // on a: on front and back, on back, and of blog
	oldGateway   string // the container that an earlier release has left on b
}

// TestDockerIsolation isolates a cluster whose tasks run, and wants its networks apart through all that happens then.
func TestDockerIsolation(t *testing.T) {
	parallelLong(t)
	ctx := deadline(t, 7*patience)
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
	ctx := deadline(t, 3*patience)
	m := newNetwork(t).machine("a", "203.0.113.1/24")
	m.Stop()
	m.Configure(`{"bip": "198.51.100.1/24", "default-address-pools": [{"base": "192.0.2.0/24", "size": 24}]}`)
	m.Start()
	haveImage(t, m.Host(), "tiny:1")
	m.must("docker network create all-addresses")
	m.begin(ctx, "orch start")
	m.shows(ctx, "orch nodes", "ready")
	m.must("orch run --name early --pull never --stop-timeout 1s --update-monitor 0s tiny:1 echo 7")
	m.shows(ctx, "orch status", "no free address ranges")

	m.must("docker network rm all-addresses")
	m.stopAgent()
	m.agent(ctx, "orch start")
	m.refuses(ctx, t, "orch network isolate --yes", "default bridge", "orch restart early")
	m.shows(ctx, "orch status", "tasks of early started while")

	m.must("orch restart early")
	m.shows(ctx, "orch network isolate --yes 2>&1", "the cluster is isolated") // once the old container has stopped
}

func newIsolationRig(ctx context.Context, t *testing.T) *isolationRig {
	lan := newNetwork(t)
	r := &isolationRig{t: t, a: lan.machine("a", "203.0.113.1/24"), b: lan.machine("b", "203.0.113.2/24")}
	r.b.must(tinyProgram(t) + " names 203.0.113.2 >/dev/null 2>&1 &") // it ends with the machine
	for _, m := range []*machine{r.a, r.b} {
		haveImage(t, m.Host(), "tiny:1")
		m.useDNSServer("203.0.113.2")
	}
	systemd := r.a.listenPacket("unixgram", "@systemd") // without one, an agent cannot be reloaded
	go func() { _, _ = io.Copy(io.Discard, systemd.(net.Conn)) }()
	r.a.env = append(r.a.env, "NOTIFY_SOCKET=@systemd", "ORCH_DRIVERS=docker,process", "ORCH_ALLOW=host-mounts")

	useThisBuild := r.b.useRelease(releasetest.V04)
	r.b.agent(ctx, "orch start")
	r.oldGateway = strings.TrimSpace(r.b.types(ctx, "docker ps -q").stdout)
	r.b.stopAgent()
	useThisBuild()
	r.b.agent(ctx, "orch start")
	r.a.agent(ctx, "orch join 203.0.113.2 --token-file -", r.b.types(ctx, "orch token").stdout)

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
	r.a.must("orch run -d --constraint node.hostname==" + node + " --project " + project + " --name " + job + " " + rest)
}

func (r *isolationRig) findTenants(ctx context.Context) {
	r.web = r.a.tenant(ctx, "shop-web")
	r.db = r.a.tenant(ctx, "shop-db")
	r.app = r.a.tenant(ctx, "blog-app")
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
	r.a.prints(ctx, "nft list tables", 0, "orch-")
	r.a.shows(ctx, "orch network isolate --dry-run", "blog-app -> shop-far")
	r.b.prints(ctx, "docker ps", 1, r.oldGateway)

	r.a.shows(ctx, "orch status", "the cluster is open") // an earlier release has created it
	r.a.must("orch network isolate --yes && nft list ruleset bridge")
	r.b.prints(ctx, "docker ps", 0, r.oldGateway)
	awaitCut(t, lost)
	must(t, bounce(kept, engineTime))
	wantClosed(t, forbidden...)
	r.wantApart(ctx)
	r.a.shows(ctx, "orch services --no-trunc", `refused blog-app \(`)
	r.a.shows(ctx, "orch explain blog-app", `refused \(no shared network\)`)
	client := tenant{job: "a client", namespace: "/proc/" + r.b.PID() + "/ns/net"}
	awaitOpen(ctx, t, append(allowed, r.app.over("tcp", "203.0.113.1:8007"),
		client.over("tcp", "203.0.113.1:8007"), client.over("tcp", "203.0.113.2:8007"), client.over("tcp", "203.0.113.1:8008"))...)
}

func (r *isolationRig) kindsOfTasks(ctx context.Context) {
	t, a := r.t, r.a
	r.run("a", "shop-site", "--network back --health-tcp :80 --domain shop.lan:80,http,allow=all tiny:1 site 80")
	r.run("a", "shop-side", "--network container:shop-db tiny:1 sleep")
	r.run("a", "pool-db", "--driver process -p 9000 --network front,pool -- "+tinyProgram(t)+" listen 9000")
	browser := (&internet{t: t, outside: r.b}).client(a, false)
	eventually(ctx, t, "the domain of an internal task is served", engineTime, func(ctx context.Context) error {
		_, _, err := browse(ctx, browser, "http://shop.lan")
		return err
	})
	side := a.tenant(ctx, "shop-side")
	awaitOpen(ctx, t, append(side.to("shop-far", r.web.address), r.web.over("tcp", "pool-db:9000"))...)
	wantClosed(t, append(side.to("blog-far", "203.0.113.2"), r.app.over("tcp", "pool-db:9000"))...)

	// The first act of a batch task is a connection. Its project has a db, but only the process of that name is on its network.
	r.run("a", "shop-once", "--type batch --network pool tiny:1 get db:9000")
	a.shows(ctx, "orch logs shop-once", "hello")
	r.run("a", "blog-tool", "--type batch --driver process --needs shop-site -- "+
		`bash -c 'exec 3<>/dev/tcp/$SHOP_SITE_HOST/$SHOP_SITE_PORT && printf "GET / HTTP/1.0\r\n\r\n" >&3 && cat <&3'`)
	a.shows(ctx, "orch logs blog-tool", "200 OK")

	a.must("docker pause " + r.app.id + " " + r.web.id) // the test opens their sockets
	a.shows(ctx, "orch services --no-trunc", `shop-web.*paused`)
	awaitOpen(ctx, t, r.web.to("shop-db", r.db.address)...)
	wantClosed(t, r.app.to("shop-db", r.db.address)...)
	a.must("docker unpause " + r.app.id + " " + r.web.id)
	a.must("orch rm shop-site shop-side pool-db shop-once blog-tool")
}

// removeJob wants a task to keep its networks while it stops, and the heir of its address to get none of them.
func (r *isolationRig) removeJob(ctx context.Context) {
	t, a := r.t, r.a
	a.prints(ctx, "docker ps --filter label=orch.job", 3, "tiny:1")
	r.run("a", "shop-slow", "--network back --stop-timeout 5m tiny:1 ignore echo 7")
	slow := a.tenant(ctx, "shop-slow")
	awaitOpen(ctx, t, r.web.to(slow.address)...)
	a.must("orch rm -d shop-slow")
	wantClosed(t, slow.to("blog-app", r.app.address, "203.0.113.2")...)
	awaitOpen(ctx, t, slow.to("shop-db", r.db.address)...)

	a.must("docker kill " + slow.id)
	a.prints(ctx, "docker network inspect $(docker network ls -qf label=orch.network.node)", 0, slow.address+"/")
	a.prints(ctx, "docker ps", 0, "shop-slow")
	a.must("docker run -d --name heir -l orch.job=heir --network $(docker network ls -qf label=orch.network.node) tiny:1 sleep")
	heir := a.tenant(ctx, "heir")
	heir.resolver = slow.resolver
	if heir.address != slow.address {
		t.Fatalf("the next container: got the address %s, want %s", heir.address, slow.address)
	}
	wantClosed(t, heir.to("shop-db", r.db.address, "203.0.113.2")...)
	a.must("docker rm -f heir")
}

func (r *isolationRig) flushRules(ctx context.Context) {
	r.a.must("nft flush ruleset bridge")
	r.a.prints(ctx, "nft list tables", 1, "orch-")
	r.wantApart(ctx)
}

// killAgent has the agent dead until the gateway answers DNS queries in its place.
func (r *isolationRig) killAgent(ctx context.Context) {
	r.a.off()
	r.wantApart(ctx)
	r.a.agent(ctx, "orch start")
	awaitOpen(ctx, r.t, r.web.to("shop-db", "shop-far")...)
	r.wantApart(ctx)
}

// reloadAgent forbids one of two connections that an old agent carries.
func (r *isolationRig) reloadAgent(ctx context.Context) {
	t, old := r.t, r.a
	kept, lost := r.db.hold(ctx, t, "shop-web:7"), r.db.hold(ctx, t, "shop-far:7")
	pid := strings.TrimSpace(old.types(ctx, "cat /run/agent").stdout)
	r.a = old.sibling("a")
	t.Cleanup(r.a.off)
	r.a.begin(ctx, "env RELOAD_PREDECESSOR="+pid+" orch start 3>/run/reloaded")
	r.a.shows(ctx, "wc -c /run/reloaded", "^1 ")
	must(t, bounce(lost, engineTime))
	r.a.must("orch update -d shop-far --network front")
	awaitCut(t, lost)
	must(t, bounce(kept, engineTime))
	r.wantApart(ctx)
	old.must("kill -KILL " + pid)
	old.ends(engineTime)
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
	c := r.b.sibling("c", "ORCH_DATA_DIR=/var/lib/c", "ORCH_PORTS=7170", "ORCH_NAME=c")
	r.b.must("cp /run/agent /run/first")
	defer r.b.must("cp /run/first /run/agent")
	defer c.off()
	c.begin(ctx, withoutNetAdmin+"orch join 203.0.113.1 --token-file -", r.a.types(ctx, "orch token").stdout)
	r.a.shows(ctx, "orch status", `cannot run containers \(networks cannot be isolated: the agent must run as root`)
	r.run("c", "blog-next", "tiny:1 echo 7")
	r.a.shows(ctx, "orch explain blog-next", `c: cannot filter traffic for the isolated cluster \(the agent must run as root\)`)
	says(t, "orch join", c.log.String(), "this node will run no containers", "orch network open")
	r.b.prints(ctx, "docker ps -a", 0, "blog-next")

	c.off()
	c.begin(ctx, "orch start")
	next, far := c.tenant(ctx, "blog-next"), r.b.tenant(ctx, "shop-far")
	awaitOpen(ctx, t, slices.Concat(next.to("blog-far"), far.to("shop-web"))...)
	wantClosed(t, next.to("shop-far", far.address)...)
	r.b.prints(ctx, "nft list tables", 2, "orch-")
	r.a.must("orch rm blog-next")
	c.must("ORCH_API=127.0.0.1:7170 orch leave")
	c.ends(engineTime)
	r.b.prints(ctx, "nft list tables", 1, "orch-")
}

func (r *isolationRig) openAgain(ctx context.Context) {
	r.a.must("orch network open")
	awaitOpen(ctx, r.t, r.forbidden()...)
	r.a.prints(ctx, "nft list tables", 0, "orch-")

	r.a.must("orch network isolate --yes")
	r.a.prints(ctx, "nft list tables", 1, "orch-")
	r.a.off()
	r.a.must("orch unfilter $(docker network ls -f label=orch.network.node --format '{{.Name}}')") // as orch uninstall does
	r.a.prints(ctx, "nft list tables", 0, "orch-")
}

// startWithoutFilter creates a cluster whose first node cannot filter.
func (r *isolationRig) startWithoutFilter(ctx context.Context) {
	const project = "services: {web: {image: 'tiny:1', command: [sleep]}}"
	r.a.agent(ctx, withoutNetAdmin+"orch start --data-dir /var/lib/limited")
	r.a.must("orch deploy --pull never -p first -f -", project)
	r.a.must("orch run --rm --pull never tiny:1 out done")

	refused := r.a.types(ctx, "orch deploy --pull never -p second -f -", project)
	says(r.t, "a second project", refused.stderr, "nothing was changed", "orch network isolate", "orch network open")
}

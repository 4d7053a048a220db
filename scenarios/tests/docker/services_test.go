package docker_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// pair has two services that are healthy once each reaches the other by its name.
const pair = `services:
  left: {image: "tiny:1", command: [listen, "80"], healthcheck: {test: [CMD, /tiny, get, "right:80"], interval: 1s}}
  right: {image: "tiny:1", command: [listen, "80"], healthcheck: {test: [CMD, /tiny, get, "left:80"], interval: 1s}}
`

// TestDockerServices has two machines whose firewalls let only orch's own ports in. Tasks reach a
// service by its name on the other machine, also before they are healthy. A server sees the address of its
// client. A port that all machines have answers every request while its only task is updated and moved, also
// if the new version listens on another port. After orch leave, the machine is as it was.
func TestDockerServices(t *testing.T) {
	rig.ParallelLong(t)
	ctx := rig.Deadline(t, 5*rig.Patience)
	a, b := twoMachines(ctx, t)
	tiny := rig.TinyProgram(t)

	a.Must("orch run --name db --project shop --constraint node.hostname==a -m 32m tiny:1 listen 5432")
	a.Must("orch run --name web --ingress 8080:80 --constraint node.hostname==b -m 32m tiny:1 listen 80")
	for _, name := range []string{"db", "db.shop", "shop-db"} {
		prints(a, ctx, "orch services", 2, "1/1")
		job := "ask-" + strings.ReplaceAll(name, ".", "-")
		a.Must("orch run --type batch --project shop --name " + job + " --constraint node.hostname==b -m 32m tiny:1 get " + name + ":5432")
		rig.Says(t, name+":5432", a.Types(ctx, "orch logs "+job).Stdout, "hello")
	}

	if s := a.Types(ctx, "orch run --rm --project shop --constraint node.hostname==b -m 32m tiny:1 get db:5432"); s.Code != 0 ||
		!strings.Contains(s.Stdout, "hello") {
		t.Errorf("a program that runs in front of the user gets %q, exit code %d", s.Stdout, s.Code)
	}
	if s := a.Types(ctx, "orch run --like db -- nonsense"); s.Code == 0 || s.Code == 125 { // 125 is a fault of orch
		t.Errorf("a program that fails ends with exit code %d, want its own", s.Code)
	}

	a.Must("orch deploy -p pair -f -", pair)
	prints(a, ctx, "orch ps -p pair", 2, "(healthy)")
	a.Must("orch rm -p pair") // its checks would keep the engines busy

	a.Must("orch run --name mail --ingress 25:25 --constraint node.hostname==a -m 32m tiny:1 greet 25")
	a.Must("iptables -A INPUT -p tcp --dport 25 -j ACCEPT")
	prints(b, ctx, tiny+" get 203.0.113.7:25", 1, "203.0.113.8:")
	a.Must("orch run --name relay --ingress 26:26,proxy --constraint node.hostname==a -m 32m tiny:1 repeat 26")
	prints(b, ctx, tiny+" get 203.0.113.8:26", 1, "PROXY TCP4 203.0.113.8 203.0.113.8 ")
	prints(b, ctx, tiny+" get [::1]:26", 1, "PROXY TCP6 ::1 ::1 ")

	usePassivePorts(ctx, t, a, b, tiny)
	findNames(ctx, t, a, b, tiny)
	deploySameName(ctx, t, a, b)

	// Somebody asks a, which has no task of web at first, all the time.
	visits := a.Shell(context.WithoutCancel(ctx), `asked=0 failed=0
		while ! read -t 0.01 end; do asked=$((asked+1)); read -t 10 answer </dev/tcp/127.0.0.1/8080 && [ "$answer" = hello ] || failed=$((failed+1)); done
		echo "$asked asked, $failed failed"`)
	visits.Args[len(visits.Args)-3] = "bash" // for read -t and /dev/tcp
	stop, err := visits.StdinPipe()
	must(t, err)
	var said strings.Builder
	visits.Stdout = &said
	must(t, visits.Start())
	a.Must("orch update web --update-monitor 1s --constraint '' -e VERSION=2")
	if s := a.Types(ctx, "orch update web --start-timeout 10s -- listen 81"); s.Code != 6 ||
		!strings.Contains(s.Stdout+s.Stderr, "within its start timeout") {
		t.Errorf("an update to a version that listens on another port: exit code %d, want 6 and the reason", s.Code)
	}
	a.Must("orch node drain b")
	_, err = io.WriteString(stop, "end\n")
	must(t, err)
	must(t, visits.Wait())
	t.Log(said.String())
	asked := 0
	if _, err := fmt.Sscanf(said.String(), "%d asked, 0 failed", &asked); err != nil || asked < 20 {
		t.Errorf("during an update and a drain: %s, want at least 20 asked and none failed", said.String())
	}

	b.Must("orch leave")
	if code := ends(b, rig.Patience); code != 0 {
		t.Errorf("the agent of b ended with %d after orch leave, want 0", code)
	}
	prints(b, ctx, "docker ps -aq; docker network ls -q --filter label=orch.network.node; docker images -q orch-gateway", 0, "")
}

// twoMachines returns two machines in one cluster, whose firewalls let only orch's own ports in. Their agents have those flags.
func twoMachines(ctx context.Context, t testing.TB, flags ...string) (a, b *rig.Machine) {
	t.Helper()
	net := rig.NewNetwork(t)
	a, b = net.Machine("a", "203.0.113.7/24"), net.Machine("b", "203.0.113.8/24")
	for _, m := range []*rig.Machine{a, b} {
		rig.HaveImage(t, m.Host(), "tiny:1")
		m.Must(`iptables -P INPUT DROP && iptables -P FORWARD DROP && iptables -A INPUT -i lo -j ACCEPT &&
			iptables -A INPUT -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT &&
			iptables -A INPUT -p tcp -m multiport --dports 7071,7072 -j ACCEPT && iptables -A INPUT -p udp --dport 7071 -j ACCEPT`)
	}
	a.Agent(ctx, strings.Join(append([]string{"orch start"}, flags...), " "))
	b.Agent(ctx, strings.Join(append([]string{"orch join 203.0.113.7 --token-file -"}, flags...), " "), a.Types(ctx, "orch token").Stdout)
	return a, b
}

// deploySameName deploys two projects from directories of the same name on two machines. The second one changes
// nothing until its user has chosen one of the two ways that the refusal names.
func deploySameName(ctx context.Context, t *testing.T, a, b *rig.Machine) {
	t.Helper()
	for m, port := range map[*rig.Machine]string{a: "81", b: "82"} {
		m.Must("mkdir /var/lib/app && echo 'services: {web: {image: \"tiny:1\", command: [listen, \"" +
			port + "\"], deploy: {update_config: {monitor: 1s}}}}' >/var/lib/app/compose.yaml")
	}
	const deploy, web = "cd /var/lib/app && orch deploy", `orch inspect --format '{{.Generation}} {{.Command}}' app-web`
	a.Must(deploy)
	before := a.Types(ctx, web).Stdout
	if s := b.Types(ctx, deploy); s.Code != 4 || !strings.Contains(s.Stderr, "-p NAME") || !strings.Contains(s.Stderr, "--take-over") {
		t.Errorf("a second project app: exit code %d, want 4 and both ways out", s.Code)
	}
	b.Must(deploy + " -p other")
	if now := a.Types(ctx, web).Stdout; now != before || !strings.Contains(now, "81") {
		t.Errorf("the first project has changed from %q to %q", before, now)
	}
	b.Must(deploy + " --take-over")
	rig.Says(t, "the project after --take-over", a.Types(ctx, web).Stdout, "82")
	a.Must("orch rm -p app && orch rm -p other")
}

const (
	wikiFile = `services:
  app:
    image: tiny:1
    container_name: notes
    command: [listen, "8080"]
    networks: {proxy: {aliases: [pages]}}
    deploy: {placement: {constraints: [node.hostname==a]}}
networks: {proxy: {external: true}}
`
	edgeFile = `services:
  front:
    image: tiny:1
    hostname: www.example.org
    command: [sleep]
    networks: [proxy, default]
    deploy: {placement: {constraints: [node.hostname==b]}}
  master:
    image: tiny:1
    command: [listen, "master:7077"]
    deploy: {placement: {constraints: [node.hostname==b]}}
networks: {proxy: {external: true}}
`
)

// findNames has two projects on one network. A service listens on its own name. The machine b gets another DNS server
// while its tasks run, and its engine restarts beneath them. One of them has a host name that is also on the internet.
func findNames(ctx context.Context, t *testing.T, a, b *rig.Machine, tiny string) {
	t.Helper()
	for project, file := range map[string]string{"wiki": wikiFile, "edge": edgeFile} {
		a.Must("orch deploy -p "+project+" -f -", file)
	}
	ask := func(task, step, want string) {
		t.Helper()
		rig.Says(t, step+" in "+task, a.Types(ctx, "orch exec "+task+" -- /tiny "+step).Stdout, want)
	}
	for _, name := range []string{"app", "notes", "pages", "tasks.app", "0.tasks.app"} {
		ask("edge-front", "get "+name+":8080", "hello")
	}
	ask("edge-front", "get master:7077", "hello")
	for _, server := range []string{"127.0.0.2", "127.0.0.3"} {
		must(t, b.Shell(context.WithoutCancel(ctx), "exec "+tiny+" names "+server).Start()) // it ends with the machine
		useDNSServer(b, server)
		prints(b, ctx, "orch exec edge-master -- /tiny lookup www.example.org", 1, server)
	}
	b.Configure(`{"live-restore":true}`)
	b.Must("kill -HUP $(pidof dockerd)")
	prints(b, ctx, "docker info -f '{{.LiveRestoreEnabled}}'", 1, "true")
	b.Stop()
	b.Start()
	prints(b, ctx, "orch exec edge-master -- /tiny lookup www.example.org lookup master.edge", 2, ".")
	a.Must("orch rm -p wiki && orch rm -p edge")
}

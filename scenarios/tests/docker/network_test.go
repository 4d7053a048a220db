package docker_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerIPv6Only has two machines with no address of IPv4, and a server outside. The engine of a translates addresses
// of IPv6 itself. That of b does not, and gets IPv6 only when it has tasks already. The test uses the same machines for the
// addresses of single tasks, for ping, and for an ingress port that is taken.
func TestDockerIPv6Only(t *testing.T) {
	rig.ParallelLong(t)
	ctx := rig.Deadline(t, 5*rig.Patience)
	lan := rig.NewNetwork(t)
	a, b := lan.Machine("a", "2001:db8::7/64 nodad"), lan.Machine("b", "2001:db8::8/64 nodad")
	tiny := rig.TinyProgram(t)
	a.Stop()
	a.Configure(`{"ipv6": true, "fixed-cidr-v6": "fd00:7::/64", "experimental": true, "ip6tables": true}`)
	a.Start()
	for _, m := range []*rig.Machine{a, b} {
		m.Must("ip route flush default && ip -6 route add default via 2001:db8::1")
		rig.HaveImage(t, m.Host(), "tiny:1")
	}
	a.Agent(ctx, "orch start --allow net-raw")
	b.Agent(ctx, "orch join 2001:db8::7 --token-file -", a.Types(ctx, "orch token").Stdout)

	takenPort(ctx, t, a, b, tiny)

	// web has a task on each machine now.
	for _, task := range []string{"web.0", "web.1"} {
		eventually(a, ctx, "orch exec "+task+" -- /tiny each tasks.web:80", func(s rig.Outcome) error { return rig.Lines(s.Stdout, 2, "web.") })
		got := strings.Fields(a.Types(ctx, "orch exec "+task+" -- /tiny each tasks.web:80").Stdout)
		slices.Sort(got)
		if !slices.Equal(got, []string{"web.0", "web.1"}) {
			t.Errorf("%s reaches %q at the addresses of tasks.web, want each task once", task, got)
		}
	}

	in := func(steps string) string { return "docker exec $(docker ps -q --filter name=web) /tiny " + steps }
	prints(a, ctx, in("ping web rawping web"), 2, "web answers")
	prints(b, ctx, in("ping web"), 1, "web answers")
	rig.Says(t, "a raw socket on a machine without net-raw", b.Types(ctx, in("rawping web")).Stderr, "operation not permitted")

	// Each machine is outside for the tasks of the other one, and has no route to them.
	for _, m := range []*rig.Machine{a, b} {
		must(t, m.Shell(context.WithoutCancel(ctx), "exec "+tiny+" greet 9000").Start()) // it ends with the machine
	}
	prints(a, ctx, in("get [2001:db8::8]:9000"), 1, "[2001:db8::7]:")
	prints(a, ctx, "ip6tables -t nat -S POSTROUTING", 1, "-o br-")
	b.Stop()
	b.Configure(`{"ipv6": true, "fixed-cidr-v6": "2001:db8:8::/64", "ip6tables": false}`) // the default before Docker 27
	b.Start()
	prints(b, ctx, in("get [2001:db8::7]:9000"), 1, "[2001:db8::8]:")
	prints(b, ctx, in("each tasks.web:80"), 2, "web.")

	a.Must("orch rm web")
	b.Must("orch leave")
	ends(b, rig.Patience)
	prints(b, ctx, "ip6tables -t nat -S POSTROUTING", 0, "MASQUERADE")
}

// takenPort deploys the service web with a port that a plain container has on b, and gives it one that a program has on a.
func takenPort(ctx context.Context, t *testing.T, a, b *rig.Machine, tiny string) {
	t.Helper()
	b.Must("docker run -d --name plain -p 8080:80 tiny:1 listen 80")
	s := a.Types(ctx, "orch run --name web --replicas 2 --max-per-node 1 --ingress 8080:80 -m 32m tiny:1 who 80")
	rig.Says(t, "orch run", s.Stderr, "warning: port 8080 on b is not forwarded to web: already in use by another program or container")

	must(t, a.Shell(context.WithoutCancel(ctx), "exec "+tiny+" listen 127.0.0.1:8081").Start()) // it ends with the machine
	prints(a, ctx, tiny+" get 127.0.0.1:8081", 1, "hello")
	s = b.Types(ctx, "orch update -d web --ingress 8080:80 --ingress 8081:80")
	rig.Says(t, "orch update", s.Stderr, "port 8080 on b is not forwarded to web", "port 8081 on a is not forwarded to web")
	prints(a, ctx, "orch check", 2, "is not forwarded to web")

	b.Must("docker rm -f plain")
	a.Must("orch update web --port-rm 8081")
	prints(a, ctx, "orch check; orch services", 0, "is not forwarded to web")
	prints(b, ctx, tiny+" get [::1]:8080", 1, "web.")
}

package docker_test

import (
	"context"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// usePassivePorts connects to a port that a task on a opens for one connection at a time, from both machines.
func usePassivePorts(ctx context.Context, t *testing.T, a, b *rig.Machine, tiny string) {
	t.Helper()
	a.Must("orch run --name ftp --ingress 21:21 --ingress 21100:21100 --constraint node.hostname==a -m 32m tiny:1 passive 21")
	for m, client := range map[*rig.Machine]string{a: "mail", b: "web"} {
		prints(m, ctx, "orch services | grep ^ftp", 1, "1/1")
		inTask := "orch exec " + client + " -- /tiny"
		for _, line := range []string{inTask + " download ftp:21", inTask + " download tasks.ftp:21", tiny + " download 127.0.0.1:21"} {
			rig.Says(t, line, m.Types(ctx, line+" 2>&1").Stdout, "100 downloads")
		}
		rig.Says(t, "a closed port", m.Types(ctx, inTask+" get ftp:22 2>&1").Stdout, "connection refused")
	}
	a.Must("orch rm ftp")
}

package scenarios_test

import (
	"context"
	"testing"
)

// usePassivePorts connects to a port that a task on a opens for one connection at a time, from both machines.
func usePassivePorts(ctx context.Context, t *testing.T, a, b *machine, tiny string) {
	t.Helper()
	a.must("orch run --name ftp --ingress 21:21 --ingress 21100:21100 --constraint node.hostname==a -m 32m tiny:1 passive 21")
	for m, client := range map[*machine]string{a: "mail", b: "web"} {
		m.prints(ctx, "orch services | grep ^ftp", 1, "1/1")
		inTask := "orch exec " + client + " -- /tiny"
		for _, line := range []string{inTask + " download ftp:21", inTask + " download tasks.ftp:21", tiny + " download 127.0.0.1:21"} {
			says(t, line, m.types(ctx, line+" 2>&1").stdout, "100 downloads")
		}
		says(t, "a closed port", m.types(ctx, inTask+" get ftp:22 2>&1").stdout, "connection refused")
	}
	a.must("orch rm ftp")
}

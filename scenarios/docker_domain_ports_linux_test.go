package scenarios_test

import (
	"context"
	"testing"
)

// TestDockerDomainPorts has domains lead to a task in the network of its machine, and outlast updates that listen elsewhere.
func TestDockerDomainPorts(t *testing.T) {
	parallelLong(t)
	ctx := deadline(t, 5*patience)
	a := newNetwork(t).machine("a", "203.0.113.1/24")
	haveImage(t, a.Host(), "tiny:1")
	a.agent(ctx, "orch start --allow host-namespaces")
	client := (&internet{t: t, outside: a}).client(a, false)
	serves := func(name string) {
		t.Helper()
		eventually(ctx, t, name+" is served", engineTime, func(ctx context.Context) error {
			_, _, err := browse(ctx, client, "http://"+name)
			return err
		})
	}

	for job, domain := range map[string]string{"named": "named.lan:8080", "unnamed": "unnamed.lan"} {
		a.must("orch run --pull never --update-monitor 1s --name " + job + " --domain " + domain + ",http,allow=all tiny:1 site 8080")
		serves(job + ".lan")
		got := a.types(ctx, "orch update "+job+" --start-timeout 15s -- serve 9100")
		if got.code != 6 {
			t.Errorf("the update of %s: got %+v, want exit code 6", job, got)
		}
		says(t, "the update of "+job, got.stderr, "did not listen on port 8080")
		serves(job + ".lan")
	}

	a.must("orch run --pull never --name home --network host --domain home.lan:8123,http,allow=all tiny:1 site 8123")
	serves("home.lan")
}

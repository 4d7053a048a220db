package docker_test

import (
	"context"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerDomainPorts has domains lead to a task in the network of its machine, and outlast updates that listen elsewhere.
func TestDockerDomainPorts(t *testing.T) {
	rig.ParallelLong(t)
	ctx := rig.Deadline(t, 5*rig.Patience)
	a := rig.NewNetwork(t).Machine("a", "203.0.113.1/24")
	rig.HaveImage(t, a.Host(), "tiny:1")
	a.Agent(ctx, "orch start --allow host-namespaces")
	client := (&internet{t: t, outside: a}).client(a, false)
	serves := func(name string) {
		t.Helper()
		rig.Eventually(ctx, t, name+" is served", rig.EngineTime, func(ctx context.Context) error {
			_, _, err := browse(ctx, client, "http://"+name)
			return err
		})
	}

	for job, domain := range map[string]string{"named": "named.lan:8080", "unnamed": "unnamed.lan"} {
		a.Must("orch run --pull never --update-monitor 1s --name " + job + " --domain " + domain + ",http,allow=all tiny:1 site 8080")
		serves(job + ".lan")
		got := a.Types(ctx, "orch update "+job+" --start-timeout 15s -- serve 9100")
		if got.Code != 6 {
			t.Errorf("the update of %s: got %+v, want exit code 6", job, got)
		}
		rig.Says(t, "the update of "+job, got.Stderr, "did not listen on port 8080")
		serves(job + ".lan")
	}

	a.Must("orch run --pull never --name home --network host --domain home.lan:8123,http,allow=all tiny:1 site 8123")
	serves("home.lan")
}

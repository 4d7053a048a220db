package docker_test

import (
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestAPIPage runs the examples of the manual's API page against a node that serves HTTPS and
// requires a token. The program tiny stands in for the images.
func TestAPIPage(t *testing.T) {
	rig.Parallel(t)
	ctx := rig.Deadline(t, 3*rig.Patience)

	host := rig.NewNetwork(t).Machine("first", "10.0.0.5/24")
	host.Must("ip route flush default") // the lookup of an image's digest then fails at once
	rig.HaveImage(t, host.Host(), "tiny:1")
	host.Must(`set -e
		docker create --name base tiny:1 sleep
		docker commit -c 'CMD ["out", "listening", "sleep"]' base nginx:1.27
		docker tag nginx:1.27 nginx:1.28
		docker commit -c 'CMD ["out", "Hello from Docker"]' base hello-world
		docker rm base
		cd && mkdir bin && cp /bin/busybox bin/sh && tar c bin | docker import - busybox:1.37`)

	// Each example runs in a new shell, which has the page's function and its earlier files.
	prelude := "set -e; cd /var/lib\n" + rig.Recipe(t, "api.md", "Connect", 1)
	run := func(example string, want ...string) {
		t.Helper()
		got := host.Types(ctx, prelude+example)
		if got.Code != 0 {
			t.Fatalf("%sgot exit code %d, want 0\n%s%s", example, got.Code, got.Stdout, got.Stderr)
		}
		rig.Says(t, example, got.Stdout, want...)
	}

	host.Agent(ctx, "orch start")
	run(rig.Recipe(t, "api.md", "The API", 1), "200 OK", "Orch-View: alive=1, known=1")
	host.Off()

	host.Agent(ctx, rig.Recipe(t, "api.md", "From another machine", 1))
	run(rig.Recipe(t, "api.md", "Tokens", 1))
	run(rig.Recipe(t, "api.md", "Connect", 2), "first")
	run("curl -sS --cacert ca.pem https://10.0.0.5:7070/v1/jobs", `"status":401`)

	const reached = `"reached":true`
	run(rig.Recipe(t, "api.md", "Submit", 1), `"plan":{`, `"auction":{`)
	run(rig.Recipe(t, "api.md", "Submit", 2), `"name":"demo-web"`, `"memory":134217728`)
	run(rig.Recipe(t, "api.md", "Wait", 1), reached, `"demo-web.1"`)

	// A running task may not have printed its line yet. The job has two lines, and its first task one.
	prints(host, ctx, prelude+rig.Recipe(t, "api.md", "Read logs", 1), 3, "listening")

	run(rig.Recipe(t, "api.md", "Read the bids", 1), `"bids":[{`, `"awards":[{`, `"refusals":`)
	run(rig.Recipe(t, "api.md", "Scale", 1), reached, `"running":3`)
	run(rig.Recipe(t, "api.md", "Update", 1), `"image":"nginx:1.28"`, `"replicas":2`)
	run(rig.Recipe(t, "api.md", "Remove", 1), reached)
	run(rig.Recipe(t, "api.md", "Store a secret", 1), `"name":"demo_password"`)
	run(rig.Recipe(t, "api.md", "Run a batch job", 1), reached, `"exit_code":0`, "Hello from Docker")

	prelude += rig.Recipe(t, "api.md", "Run a pipeline", 1)
	run(rig.Recipe(t, "api.md", "Run a pipeline", 2), "sum: 14\n")
	run("step failing 2 '' 'exit $ORCH_INDEX' || echo stopped", "stopped\n")

	run("step ordered 3 '' 'echo note >&2; echo $ORCH_INDEX' | paste -s", "0\t1\t2\n")
	run("api /v1/jobs/demo-ordered/restart -X POST || true", "To repeat one: orch restart demo-ordered.0")
	run("api /v1/tasks/demo-ordered.0/restart -X POST")
	run("step long 1 $(printf %0100000d 1) 'echo $INPUT' | wc -L", "100000\n")

	// A second call must return the result of the first, as after an interruption.
	const random = "$(step random 1 '' 'read id </proc/sys/kernel/random/uuid; echo $id')"
	run("first="+random+" && [ $first = "+random+" ] && echo same", "same\n")
}

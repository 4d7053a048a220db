package scenarios_test

import (
	"testing"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
)

// TestMixedDockerVersions has an isolated cluster in which one host runs the current Docker, and the other the oldest supported one.
// Images, connections, a volume and the tasks of a dead host all cross between the two.
func TestMixedDockerVersions(t *testing.T) {
	parallelLong(t)
	ctx := deadline(t, 3*patience)
	net := newNetwork(t)
	current := net.machineWith(dockertest.Current, "current", "203.0.113.7/24")
	oldest := net.machineWith(dockertest.Oldest, "oldest", "203.0.113.8/24")
	current.agent(ctx, "orch start --isolate")
	oldest.agent(ctx, "orch join 203.0.113.7 --token-file -", current.types(ctx, "orch token").stdout)

	// Each engine gets the image that only the other one has.
	const run = "orch run --pull never --stop-timeout 1s "
	haveImage(t, current.Host(), "web:1")
	haveImage(t, oldest.Host(), "db:1")
	current.must("orch image push web:1")
	oldest.must("orch image push db:1")

	// Tasks reach each other by name in both directions.
	current.must(run + "--name web --replicas 2 web:1 who 80")
	current.shows(ctx, "orch ps web --format '{{.NodeName}}' | sort", `^current\noldest\n$`)
	for _, task := range []string{"web.0", "web.1"} {
		current.prints(ctx, "orch exec "+task+" /tiny each tasks.web:80", 2, "web.")
	}

	// A volume keeps its data on the way to the old engine and back.
	current.must("orch volume create data --node current")
	current.must(run + "--name db -v data:/data db:1 count /data/runs sleep")
	current.shows(ctx, "orch logs --raw --tail 1 db.0", `^run 1\n$`)
	current.must("orch move db.0 oldest")
	current.shows(ctx, "orch logs --raw --tail 1 db.0", `^run 2\n$`)
	current.must("orch move db.0 current")
	current.shows(ctx, "orch logs --raw --tail 1 db.0", `^run 3\n$`)
	current.must("orch check --wait 1m")

	// The task of the old host starts on the new one.
	oldest.off()
	current.prints(ctx, "orch ps web --format '{{.NodeName}} {{.State}}'", 2, "current running")
}

package docker_test

import (
	"testing"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestMixedDockerVersions has an isolated cluster in which one host runs the current Docker, and the other the oldest supported one.
// Images, connections, a volume and the tasks of a dead host all cross between the two.
func TestMixedDockerVersions(t *testing.T) {
	rig.ParallelLong(t)
	ctx := rig.Deadline(t, 3*rig.Patience)
	net := rig.NewNetwork(t)
	current := net.MachineWith(dockertest.Current, "current", "203.0.113.7/24")
	oldest := net.MachineWith(dockertest.Oldest, "oldest", "203.0.113.8/24")
	current.Agent(ctx, "orch start --isolate")
	oldest.Agent(ctx, "orch join 203.0.113.7 --token-file -", current.Types(ctx, "orch token").Stdout)

	// Each engine gets the image that only the other one has.
	const run = "orch run --pull never --stop-timeout 1s "
	rig.HaveImage(t, current.Host(), "web:1")
	rig.HaveImage(t, oldest.Host(), "db:1")
	current.Must("orch image push web:1")
	oldest.Must("orch image push db:1")

	// Tasks reach each other by name in both directions.
	current.Must(run + "--name web --replicas 2 web:1 who 80")
	current.Shows(ctx, "orch ps web --format '{{.NodeName}}' | sort", `^current\noldest\n$`)
	for _, task := range []string{"web.0", "web.1"} {
		prints(current, ctx, "orch exec "+task+" /tiny each tasks.web:80", 2, "web.")
	}

	// A volume keeps its data on the way to the old engine and back.
	current.Must("orch volume create data --node current")
	current.Must(run + "--name db -v data:/data db:1 count /data/runs sleep")
	current.Shows(ctx, "orch logs --raw --tail 1 db.0", `^run 1\n$`)
	current.Must("orch move db.0 oldest")
	current.Shows(ctx, "orch logs --raw --tail 1 db.0", `^run 2\n$`)
	current.Must("orch move db.0 current")
	current.Shows(ctx, "orch logs --raw --tail 1 db.0", `^run 3\n$`)
	current.Must("orch check --wait 1m")

	// The task of the old host starts on the new one.
	oldest.Off()
	prints(current, ctx, "orch ps web --format '{{.NodeName}} {{.State}}'", 2, "current running")
}

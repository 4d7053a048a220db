package docker_test

import (
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// runCounter runs the job db on node a. It counts its starts in the volume data.
const runCounter = "orch volume create data --node a && " +
	"orch run --pull never --stop-timeout 1s --name db -v data:/data tiny:1 count /data/runs sleep"

// writeStray writes to the volume data as a container outside orch would.
const writeStray = "docker run --rm --pull never -v data:/data tiny:1 count /data/stray"

// TestDockerTaskContinuesItsData moves a task onto volumes that other containers have written, and
// returns another task to the anonymous volume that it lost in a repair.
func TestDockerTaskContinuesItsData(t *testing.T) {
	rig.Parallel(t)
	ctx := rig.Deadline(t, 6*rig.Patience)
	busybox, _ := needBusyboxAndCompose(t)
	a, b := twoMachines(ctx, t, "--allow", "host-mounts")

	a.Must(runCounter)
	b.Must(writeStray)
	a.Must("orch move db.0 b")
	a.Shows(ctx, "orch logs --raw db.0", `run 2`)
	a.Must(writeStray)
	a.Must("orch move db.0 a")
	a.Shows(ctx, "orch logs --raw db.0", `run 3`)
	for _, m := range []*rig.Machine{a, b} {
		m.Must("test -f $(docker volume inspect -f '{{.Mountpoint}}' $(docker volume ls -q -f name=data." + m.Name + "))/stray")
		forDiff(m, busybox)
	}

	// The image "state" has the VOLUME /w/state. Without autoscaling, its only task would wait for the node.
	a.Must("orch node cordon a && orch run --pull never --stop-timeout 1s --name state --autoscale max=2,cpu=1 state && orch node resume a")
	a.Must("orch exec state.0 visit original /w/state")
	b.Must("kill -KILL $(cat /run/agent) && docker kill $(docker ps -q -f label=orch.job=state)")
	ends(b, rig.EngineTime)
	a.Shows(ctx, "orch ps state", `state.0 +a +running`)
	b.Agent(ctx, "orch start --allow host-mounts")

	const wayBack = "orch move state.0 b --without-data"
	a.Shows(ctx, "orch status -o json || true", wayBack)
	a.Must(wayBack)
	a.Shows(ctx, "orch exec state.0 visit returned /w/state", `original`)
}

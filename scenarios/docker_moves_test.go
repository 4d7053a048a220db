package scenarios_test

import (
	"testing"

	"github.com/exitae337/orchestergo/scenarios/releasetest"
)

// runCounter runs the job db on node a. It counts its starts in the volume data.
const runCounter = "orch volume create data --node a && " +
	"orch run --pull never --stop-timeout 1s --name db -v data:/data tiny:1 count /data/runs sleep"

// writeStray writes to the volume data as a container outside orch would.
const writeStray = "docker run --rm --pull never -v data:/data tiny:1 count /data/stray"

// TestDockerTaskContinuesItsData moves a task onto volumes that other containers have written, and
// returns another task to the anonymous volume that it lost in a repair.
func TestDockerTaskContinuesItsData(t *testing.T) {
	parallel(t)
	ctx := deadline(t, 6*patience)
	busybox, _ := needBusyboxAndCompose(t)
	a, b := twoMachines(ctx, t, "--allow", "host-mounts")

	a.must(runCounter)
	b.must(writeStray)
	a.must("orch move db.0 b")
	a.shows(ctx, "orch logs --raw db.0", `run 2`)
	a.must(writeStray)
	a.must("orch move db.0 a")
	a.shows(ctx, "orch logs --raw db.0", `run 3`)
	for _, m := range []*machine{a, b} {
		m.must("test -f $(docker volume inspect -f '{{.Mountpoint}}' $(docker volume ls -q -f name=data." + m.name + "))/stray")
		m.forDiff(busybox)
	}

	// The image "state" has the VOLUME /w/state.
	a.must("orch node cordon a && orch run --pull never --stop-timeout 1s --name state state && orch node resume a")
	a.must("orch exec state.0 visit original /w/state")
	b.must("kill -KILL $(cat /run/agent) && docker kill $(docker ps -q -f label=orch.job=state)")
	b.ends(engineTime)
	a.shows(ctx, "orch ps state", `state.0 +a +running`)
	b.agent(ctx, "orch start --allow host-mounts")

	const wayBack = "orch move state.0 b --without-data"
	a.shows(ctx, "orch status -o json || true", wayBack)
	a.must(wayBack)
	a.shows(ctx, "orch exec state.0 visit returned /w/state", `original`)
}

// TestDockerMoveFromOlderNodeKeepsItsData checks that a move is refused if the sender would switch
// the task to the target's data.
func TestDockerMoveFromOlderNodeKeepsItsData(t *testing.T) {
	parallel(t)
	old := releasetest.V06.Binary(t)
	ctx := deadline(t, 3*patience)
	net := newNetwork(t)
	a, b := net.machine("a", "203.0.113.7/24"), net.machine("b", "203.0.113.8/24")
	for _, m := range []*machine{a, b} {
		haveImage(t, m.Host(), "tiny:1")
	}
	a.agent(ctx, old+" start")
	b.agent(ctx, "orch join 203.0.113.7 --token-file - --allow host-mounts", a.types(ctx, "orch token").stdout)

	b.must(runCounter)
	b.must(writeStray)
	b.refuses(ctx, t, "orch move db.0 b", "upgrade")

	b.must("docker volume rm data && orch move db.0 b")
	b.shows(ctx, "orch logs --raw db.0", `run 2`)
	a.must(writeStray)
	b.refuses(ctx, t, "orch move db.0 a", "upgrade")
}

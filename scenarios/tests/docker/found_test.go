package docker_test

import (
	"encoding/json"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerDataOfAnEarlierCluster makes a new cluster of two machines, on which an earlier one has left old data, the last data, and a
// copy. Tasks start only with data that are known to be the last ones.
func TestDockerDataOfAnEarlierCluster(t *testing.T) {
	rig.Parallel(t)
	ctx := rig.Deadline(t, 6*rig.Patience)
	a, b := twoMachines(ctx, t)
	const run = "orch run -d --pull never --stop-timeout 1s --name "
	const moved = run + "moved -v moved:/data tiny:1 count /data/runs sleep"
	const copied = run + "copied -v copied:/data --copies 1 --copy-every 10s tiny:1 count /data/runs sleep"
	a.Must("orch volume create moved --node a && orch volume create copied --node b && " + moved + " && " + copied)
	a.Shows(ctx, "orch logs --raw moved.0", `run 1`)
	a.Must("orch move moved.0 b")
	a.Shows(ctx, "orch logs --raw moved.0", `run 2`)
	a.Shows(ctx, "orch volume ls", `copied +a .*copy, \d+s old`)
	a.Must("orch stop moved copied")
	for _, m := range []*rig.Machine{a, b} {
		m.Off()
		m.Must("docker ps -aq --filter label=orch.cluster | xargs -r docker rm -f && mv /var/lib/orch /var/lib/orch.old")
	}

	a.Agent(ctx, "orch start")
	b.Agent(ctx, "orch join 203.0.113.7 --token-file -", a.Types(ctx, "orch token").Stdout)
	a.Must(moved + " && " + copied)
	a.Shows(ctx, "orch ps --no-trunc copied", `a copy of volume copied on a \(as of `)
	b.Must("docker run -d --name forgotten -v copied:/data tiny:1 sleep")
	refuses(a, ctx, t, "orch volume create copied --node b", "docker stop forgotten")
	b.Must("docker rm -f forgotten && orch volume create copied --node b")
	a.Shows(ctx, "orch logs --raw copied.0", `run 2`)
	a.Shows(ctx, "orch volume ls", `copied +a .*copy, \d+s old\n`)
	a.Shows(ctx, "orch ps --no-trunc moved",
		`pending .*found data on several nodes: volume moved on .* orch volume create moved --node NODE`)

	// The user names the wrong node, is told of the other data, and goes on with those.
	a.Must("orch volume create moved --node a")
	a.Shows(ctx, "orch logs --raw moved.0", `run 2`)
	a.Shows(ctx, "orch status || true", `(?s)node b has data in volume moved from a previous cluster.*orch\s+move\s+moved.0\s+b\s`)

	// A task that shares the volume goes along, with its other one.
	a.Must(run + "beside -v moved:/shared -v own:/data tiny:1 count /data/runs sleep")
	a.Shows(ctx, "orch logs --raw beside.0", `run 1`)
	refuses(a, ctx, t, "orch move moved.0 b --without-data", "beside.0", "own")
	a.Must("orch stop beside moved && orch move moved.0 b && orch restart beside moved")
	a.Shows(ctx, "orch ps beside", `beside.0 +b +running`)
	a.Shows(ctx, "orch logs --raw beside.0", `run 2`)
	a.Shows(ctx, "orch logs --raw moved.0", `run 3`)
	a.Shows(ctx, "orch status", `Nothing needs attention`)

	// A container of another cluster reaches the volume by a link. The task does not start again beside it, not even in place.
	const other = "docker run -d --label orch.cluster=other --name "
	b.Must("ln -s $(docker volume inspect -f '{{.Mountpoint}}' own) /var/lib/link && " + other + "writer -v /var/lib/link:/data tiny:1 sleep")
	a.Must("orch restart -d beside.0")
	a.Shows(ctx, "orch ps --no-trunc beside", `container writer of cluster other is using own`)
	b.Must(rig.AdviceIn(t, a.Types(ctx, "orch ps --all --no-trunc beside").Stdout, `docker stop \w+`))
	a.Shows(ctx, "orch logs --raw beside.0", `run 3`)

	// Nor does a copy become the volume under one that only reads.
	a.Must(other + "reader -v copied:/data:ro tiny:1 sleep")
	a.Must("orch move -d copied.0 a")
	a.Shows(ctx, "orch ps --no-trunc copied", `container reader is using volume copied`)
}

// TestDockerSearchFindsHiddenVolumes has volumes that their node forbids, or whose files the agents cannot see.
func TestDockerSearchFindsHiddenVolumes(t *testing.T) {
	rig.Parallel(t)
	ctx := rig.Deadline(t, 3*rig.Patience)
	a, b := twoMachines(ctx, t)
	b.Must("docker run --rm --pull never -v compose:/data tiny:1 count /data/runs")
	for _, m := range []*rig.Machine{a, b} {
		m.Must("docker volume create -o type=ext4 -o device=/dev/unplugged disk")
	}

	for volume, want := range map[string]api.DataEffect{"compose": api.DataDenied, "disk": api.DataUndecided} {
		said := a.Types(ctx, "orch run --dry-run -o json --pull never -v "+volume+":/data tiny:1 sleep")
		var job api.Job
		must(t, json.Unmarshal([]byte(said.Stdout), &job))

		if got := job.Plan.Data; said.Code != 5 || len(got) == 0 || got[0].Effect != want {
			t.Errorf("volume %s: got exit code %d and %+v, want 5 and the effect %s", volume, said.Code, got, want)
		}
	}
}

package scenarios_test

import (
	"encoding/json"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// TestDockerDataOfAnEarlierCluster makes a new cluster of two machines, on which an earlier one has left old data, the last data, and a
// copy. Tasks start only with data that are known to be the last ones.
func TestDockerDataOfAnEarlierCluster(t *testing.T) {
	parallel(t)
	ctx := deadline(t, 6*patience)
	a, b := twoMachines(ctx, t)
	const run = "orch run -d --pull never --stop-timeout 1s --name "
	const moved = run + "moved -v moved:/data tiny:1 count /data/runs sleep"
	const copied = run + "copied -v copied:/data --copies 1 --copy-every 10s tiny:1 count /data/runs sleep"
	a.must("orch volume create moved --node a && orch volume create copied --node b && " + moved + " && " + copied)
	a.shows(ctx, "orch logs --raw moved.0", `run 1`)
	a.must("orch move moved.0 b")
	a.shows(ctx, "orch logs --raw moved.0", `run 2`)
	a.shows(ctx, "orch volume ls", `copied +a .*copy, \d+s old`)
	a.must("orch stop moved copied")
	for _, m := range []*machine{a, b} {
		m.off()
		m.must("docker ps -aq --filter label=orch.cluster | xargs -r docker rm -f && mv /var/lib/orch /var/lib/orch.old")
	}

	a.agent(ctx, "orch start")
	b.agent(ctx, "orch join 203.0.113.7 --token-file -", a.types(ctx, "orch token").stdout)
	a.must(moved + " && " + copied)
	a.shows(ctx, "orch ps --no-trunc copied", `a copy of volume copied on a \(as of `)
	b.must("docker run -d --name forgotten -v copied:/data tiny:1 sleep")
	a.refuses(ctx, t, "orch volume create copied --node b", "docker stop forgotten")
	b.must("docker rm -f forgotten && orch volume create copied --node b")
	a.shows(ctx, "orch logs --raw copied.0", `run 2`)
	a.shows(ctx, "orch volume ls", `copied +a .*copy, \d+s old\n`)
	a.shows(ctx, "orch ps --no-trunc moved",
		`pending .*found data on several nodes: volume moved on .* orch volume create moved --node NODE`)

	// The user names the wrong node, is told of the other data, and goes on with those.
	a.must("orch volume create moved --node a")
	a.shows(ctx, "orch logs --raw moved.0", `run 2`)
	a.shows(ctx, "orch status || true", `(?s)node b has data in volume moved from a previous cluster.*orch\s+move\s+moved.0\s+b\s`)

	// A task that shares the volume goes along, with its other one.
	a.must(run + "beside -v moved:/shared -v own:/data tiny:1 count /data/runs sleep")
	a.shows(ctx, "orch logs --raw beside.0", `run 1`)
	a.refuses(ctx, t, "orch move moved.0 b --without-data", "beside.0", "own")
	a.must("orch stop beside moved && orch move moved.0 b && orch restart beside moved")
	a.shows(ctx, "orch ps beside", `beside.0 +b +running`)
	a.shows(ctx, "orch logs --raw beside.0", `run 2`)
	a.shows(ctx, "orch logs --raw moved.0", `run 3`)
	a.shows(ctx, "orch status", `Nothing needs attention`)

	// A container of another cluster reaches the volume by a link. The task does not start again beside it, not even in place.
	const other = "docker run -d --label orch.cluster=other --name "
	b.must("ln -s $(docker volume inspect -f '{{.Mountpoint}}' own) /var/lib/link && " + other + "writer -v /var/lib/link:/data tiny:1 sleep")
	a.must("orch restart -d beside.0")
	a.shows(ctx, "orch ps --no-trunc beside", `container writer of cluster other is using own`)
	b.must(adviceIn(t, a.types(ctx, "orch ps --all --no-trunc beside").stdout, `docker stop \w+`))
	a.shows(ctx, "orch logs --raw beside.0", `run 3`)

	// Nor does a copy become the volume under one that only reads.
	a.must(other + "reader -v copied:/data:ro tiny:1 sleep")
	a.must("orch move -d copied.0 a")
	a.shows(ctx, "orch ps --no-trunc copied", `container reader is using volume copied`)
}

// TestDockerSearchFindsHiddenVolumes has volumes that their node forbids, or whose files the agents cannot see.
func TestDockerSearchFindsHiddenVolumes(t *testing.T) {
	parallel(t)
	ctx := deadline(t, 3*patience)
	a, b := twoMachines(ctx, t)
	b.must("docker run --rm --pull never -v compose:/data tiny:1 count /data/runs")
	for _, m := range []*machine{a, b} {
		m.must("docker volume create -o type=ext4 -o device=/dev/unplugged disk")
	}

	for volume, want := range map[string]api.DataEffect{"compose": api.DataDenied, "disk": api.DataUndecided} {
		said := a.types(ctx, "orch run --dry-run -o json --pull never -v "+volume+":/data tiny:1 sleep")
		var job api.Job
		must(t, json.Unmarshal([]byte(said.stdout), &job))

		if got := job.Plan.Data; said.code != 5 || len(got) == 0 || got[0].Effect != want {
			t.Errorf("volume %s: got exit code %d and %+v, want 5 and the effect %s", volume, said.code, got, want)
		}
	}
}

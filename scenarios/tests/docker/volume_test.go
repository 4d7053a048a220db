package docker_test

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/volume"
	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerVolumes runs a database with a named volume, and counts its starts in a file there. The
// count has to go on after an update and the death of its node. When the volume is lost,
// the task waits until a user starts it without the data.
func TestDockerVolumes(t *testing.T) {
	rig.Parallel(t)
	ctx, lab, second := startWithSecond(t, 2)
	asked := lab.Nodes()[0]
	types := rig.Typist(ctx, t, lab, asked)
	db, name := counter(t, lab)
	rig.Submit(ctx, t, asked, db)
	runsFor(ctx, t, lab, 1)
	primary, engine := rig.NodeOf(ctx, t, lab, "db.0"), lab.Engine()
	if primary.Name == "n2" {
		engine = second.Client()
	}
	other := rig.Others(lab, primary)[0]

	types(0, "update", "db", "-e", "VERSION=2")
	runsFor(ctx, t, lab, 2)
	must(t, lab.KillHost(ctx, primary))
	waitsFor(ctx, t, other, primary.Name+" has volume "+name+" and has been unreachable since")
	rig.BringBack(ctx, t, lab, primary)
	runsFor(ctx, t, lab, 3)

	types(0, "stop", "db")
	loseVolume(ctx, t, engine, name)
	types(0, "restart", "-d", "db")
	waitsFor(ctx, t, asked, "has lost volume "+name)
	types(4, "move", "db.0", other.Name)
	types(0, "move", "db.0", other.Name, "--without-data")
	runsFor(ctx, t, lab, 1)
	isOn(ctx, t, lab, "db.0", other)
	listed := types(0, "volume", "ls")
	rig.Says(t, "the list", listed.Stdout, name, "tasks use the volume on "+other.Name)

	types(0, "rm", "--volumes", "db")
	if left := types(0, "volume", "ls", "-q"); left.Stdout != "" {
		t.Errorf("after orch rm --volumes there is still %q", left.Stdout)
	}
	for _, e := range []*client.Client{lab.Engine(), second.Client()} {
		rig.AwaitNoVolume(ctx, t, e, name)
	}
}

// TestDockerVolumeOfFailedStart submits a job with a volume while another program has its port on the only node
// that takes tasks. The volume, which is still empty, must not keep the task there.
func TestDockerVolumeOfFailedStart(t *testing.T) {
	rig.Parallel(t)
	ctx, lab, _ := startWithSecond(t, 2)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer func() { must(t, taken.Close()) }()
	asked := lab.Nodes()[0]
	types := rig.Typist(ctx, t, lab, asked)
	db, name := counter(t, lab)
	db = ownNetwork(db)
	db.Ports = []api.Port{{HostIP: "127.0.0.1", Published: taken.Addr().(*net.TCPAddr).Port, Target: 80}}
	types(0, "node", "cordon", "n2")
	rig.Submit(ctx, t, asked, db)
	rig.AwaitTask(ctx, t, asked, "db.0", rig.EngineTime, func(now api.Task) bool { return now.Failures > 0 })
	types(0, "node", "resume", "n2")
	runsFor(ctx, t, lab, 1)
	isOn(ctx, t, lab, "db.0", lab.Nodes()[1]) // where its port is free
	rig.AwaitNoVolume(ctx, t, lab.Engine(), name)
}

// TestDockerForeignVolumes has a volume that somebody made with docker. Tasks get it only where the
// owner of the node allows that.
func TestDockerForeignVolumes(t *testing.T) {
	rig.Parallel(t)
	ctx, lab, second := startWithSecond(t, 1)
	_, err := second.Client().VolumeCreate(ctx, volume.CreateOptions{Name: "private"})
	must(t, err)
	job := rig.Boxes(t, "db", 1, "count", "/data/runs", "sleep")
	job.Volumes = []api.Volume{{Type: "volume", Source: "private", Target: "/data"}}
	rig.Submit(ctx, t, lab.Nodes()[0], job)
	waitsFor(ctx, t, lab.Nodes()[0],
		"was not created by orch: to let tasks use it, add host-mounts to the node's --allow")
}

// counter returns the job db, which counts its starts in a volume, and the name of that volume.
func counter(t *testing.T, lab *lab.Lab) (db api.Job, name string) {
	t.Helper()
	name = strings.ToLower(filepath.Base(lab.Dir())) + "-data" // other tests use the first engine too
	db = rig.Boxes(t, "db", 1, "count", "/data/runs", "sleep")
	db.Volumes = []api.Volume{{Type: "volume", Source: name, Target: "/data"}}
	return db, name
}

// runsFor waits until the task db.0 runs, and has been started so often with its data.
func runsFor(ctx context.Context, t *testing.T, lab *lab.Lab, times int) {
	t.Helper()
	rig.Settle(ctx, t, lab, "db", 1, rig.EngineTime)
	awaitOutput(ctx, t, lab, lab.Nodes()[0], rig.EngineTime, 1, fmt.Sprintf(`run %d\n$`, times), "logs", "--tail", "1", "db.0")
}

// isOn checks that a node has a task.
func isOn(ctx context.Context, t *testing.T, lab *lab.Lab, task string, want *lab.Node) {
	t.Helper()
	if got := rig.NodeOf(ctx, t, lab, task); got != want {
		t.Errorf("%s is on %s, want %s", task, got.Name, want.Name)
	}
}

// waitsFor waits until a node says these words of the task db.0.
func waitsFor(ctx context.Context, t *testing.T, n *lab.Node, words string) {
	t.Helper()
	rig.AwaitTask(ctx, t, n, "db.0", rig.EngineTime, func(now api.Task) bool { return strings.Contains(now.Reason, words) })
}

// loseVolume deletes a volume behind orch's back, with the containers that had it.
func loseVolume(ctx context.Context, t *testing.T, engine *client.Client, name string) {
	t.Helper()
	had, err := engine.ContainerList(ctx, container.ListOptions{All: true, Filters: filters.NewArgs(filters.Arg("volume", name))})
	must(t, err)
	for _, c := range had {
		must(t, engine.ContainerRemove(ctx, c.ID, container.RemoveOptions{}))
	}
	must(t, engine.VolumeRemove(ctx, name, false))
}

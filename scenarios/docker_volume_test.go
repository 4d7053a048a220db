package scenarios_test

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/volume"
	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios"
)

// TestDockerVolumes runs a database with a named volume, and counts its starts in a file there. The
// count has to go on after an update and the death of its node. When the volume is lost,
// the task waits until a user starts it without the data.
func TestDockerVolumes(t *testing.T) {
	t.Parallel()
	second := secondEngine(t, dockertest.SecondConfig{})
	ctx, lab := startDocker(t, 2, scenarios.LabConfig{Engines: map[string]string{"n2": second.Host()}})
	asked := lab.Nodes()[0]
	types := typist(ctx, t, lab, asked)
	name := strings.ToLower(filepath.Base(lab.Dir())) + "-data" // other tests use the first engine too
	db := boxes(t, "db", 1, "count", "/data/runs", "sleep")
	db.Volumes = []api.Volume{{Type: "volume", Source: name, Target: "/data"}}
	submit(ctx, t, asked, db)
	t.Cleanup(func() { _ = lab.Engine().VolumeRemove(context.WithoutCancel(ctx), name, true) })
	runsFor(ctx, t, lab, 1)
	home, engine := nodeOf(ctx, t, lab, "db.0"), lab.Engine()
	if home.Name == "n2" {
		engine = second.Client()
	}
	other := lab.Nodes()[0]
	if other == home {
		other = lab.Nodes()[1]
	}

	types(0, "update", "db", "-e", "VERSION=2")
	runsFor(ctx, t, lab, 2)
	must(t, lab.KillHost(ctx, home))
	eventually(ctx, t, "the task waits for its node", engineTime, waitsFor(lab, other, home.Name+" has its volume "+name+", and has been away since"))
	must(t, lab.Restart(ctx, home))
	must(t, lab.AwaitReady(ctx))
	runsFor(ctx, t, lab, 3)

	types(0, "stop", "db")
	loseVolume(ctx, t, engine, name)
	types(0, "restart", "-d", "db")
	eventually(ctx, t, "the task waits for its data", engineTime, waitsFor(lab, asked, "has lost its volume "+name))
	types(0, "move", "db.0", other.Name)
	runsFor(ctx, t, lab, 1)
	if now := nodeOf(ctx, t, lab, "db.0"); now != other {
		t.Errorf("after the move, it runs on %s, want %s", now.Name, other.Name)
	}
	listed := types(0, "volume", "ls")
	says(t, "the list", listed.Stdout, name, "tasks use the copy on "+other.Name)

	types(0, "rm", "--volumes", "db")
	if left := types(0, "volume", "ls", "-q"); left.Stdout != "" {
		t.Errorf("after orch rm --volumes there is still %q", left.Stdout)
	}
	for _, e := range []*client.Client{lab.Engine(), second.Client()} {
		awaitNoVolume(ctx, t, e, name)
	}
}

// awaitNoVolume waits until an engine has deleted a volume.
func awaitNoVolume(ctx context.Context, t testing.TB, engine *client.Client, name string) {
	t.Helper()
	eventually(ctx, t, "the engine has deleted the volume "+name, engineTime, func(ctx context.Context) error {
		if _, err := engine.VolumeInspect(ctx, name); !cerrdefs.IsNotFound(err) {
			return fmt.Errorf("inspecting the volume: %v", err)
		}
		return nil
	})
}

// TestDockerVolumeOfFailedStart submits a job with a volume while another program has its port on the only node
// that takes tasks. The volume, which is still empty, must not keep the task there.
func TestDockerVolumeOfFailedStart(t *testing.T) {
	t.Parallel()
	second := secondEngine(t, dockertest.SecondConfig{})
	ctx, lab := startDocker(t, 2, scenarios.LabConfig{Engines: map[string]string{"n2": second.Host()}})
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer func() { must(t, taken.Close()) }()
	asked := lab.Nodes()[0]
	types := typist(ctx, t, lab, asked)
	name := strings.ToLower(filepath.Base(lab.Dir())) + "-data" // other tests use the first engine too
	db := ownNetwork(boxes(t, "db", 1, "count", "/data/runs", "sleep"))
	db.Volumes = []api.Volume{{Type: "volume", Source: name, Target: "/data"}}
	db.Ports = []api.Port{{HostIP: "127.0.0.1", Published: taken.Addr().(*net.TCPAddr).Port, Target: 80}}
	t.Cleanup(func() { _ = lab.Engine().VolumeRemove(context.WithoutCancel(ctx), name, true) })
	types(0, "node", "cordon", "n2")
	submit(ctx, t, asked, db)
	eventually(ctx, t, "the task cannot start", engineTime, func(ctx context.Context) error {
		task, err := asked.Service().Task(ctx, "db.0")
		if err == nil && task.Failures == 0 {
			err = fmt.Errorf("it is %s: %s", task.State, task.Reason)
		}
		return err
	})
	types(0, "node", "resume", "n2")
	runsFor(ctx, t, lab, 1)
	if at := nodeOf(ctx, t, lab, "db.0"); at.Name != "n2" {
		t.Errorf("it runs on %s, where its port is taken", at.Name)
	}
	eventually(ctx, t, "the other engine has deleted the volume", engineTime, func(ctx context.Context) error {
		if _, err := lab.Engine().VolumeInspect(ctx, name); !cerrdefs.IsNotFound(err) {
			return fmt.Errorf("inspecting the volume: %v", err)
		}
		return nil
	})
}

// TestDockerForeignVolumes has a volume that somebody made with docker. Tasks get it only where the
// owner of the node allows that.
func TestDockerForeignVolumes(t *testing.T) {
	t.Parallel()
	second := secondEngine(t, dockertest.SecondConfig{})
	ctx, lab := startDocker(t, 1, scenarios.LabConfig{Engines: map[string]string{"n1": second.Host()}})
	_, err := second.Client().VolumeCreate(ctx, volume.CreateOptions{Name: "private"})
	must(t, err)
	job := boxes(t, "db", 1, "count", "/data/runs", "sleep")
	job.Volumes = []api.Volume{{Type: "volume", Source: "private", Target: "/data"}}
	submit(ctx, t, lab.Nodes()[0], job)
	eventually(ctx, t, "the task does not start", engineTime, waitsFor(lab, lab.Nodes()[0], "this node has a volume of that name that orch has not made: to let tasks use it, add host-mounts to its --allow"))
}

// runsFor waits until the task db.0 runs, and has been started so often with its data.
func runsFor(ctx context.Context, t *testing.T, lab *scenarios.Lab, times int) {
	t.Helper()
	settle(ctx, t, lab, "db", 1, engineTime)
	eventually(ctx, t, fmt.Sprintf("run %d with its data", times), engineTime, func(ctx context.Context) error {
		out, err := lab.Orch(ctx, "logs", "--tail", "1", "db.0", "--api", lab.Nodes()[0].APIAddr())
		if err == nil && !strings.HasSuffix(out.Stdout, fmt.Sprintf("run %d\n", times)) {
			err = fmt.Errorf("its log ends with %q", out.Stdout)
		}
		return err
	})
}

// nodeOf returns the node that has a task.
func nodeOf(ctx context.Context, t *testing.T, lab *scenarios.Lab, task string) *scenarios.Node {
	t.Helper()
	at := taskAt(ctx, t, lab.Alive()[0], task)
	for _, n := range lab.Nodes() {
		if n.ID() == at.Node {
			return n
		}
	}
	t.Fatalf("%s is on %s, which is no node of the lab", task, at.NodeName)
	return nil
}

// waitsFor returns a check that a node says these words of the task db.0.
func waitsFor(lab *scenarios.Lab, n *scenarios.Node, words string) func(context.Context) error {
	return func(ctx context.Context) error {
		task, err := n.Service().Task(ctx, "db.0")
		if err == nil && !strings.Contains(task.Reason, words) {
			err = fmt.Errorf("it is %s: %s", task.State, task.Reason)
		}
		return err
	}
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

package docker_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerBehindOurBack does to containers what operators do. One that is killed is
// restarted in its place; one that is removed, of a job without restarts, becomes a new
// attempt; one that is paused stays, and every node says that it is paused. All other
// containers are left alone, those that are not of orch too.
func TestDockerBehindOurBack(t *testing.T) {
	rig.Parallel(t)
	ctx, lab := rig.StartDocker(t, 2, lab.Config{})
	engine, asked := lab.Engine(), lab.Nodes()[0]
	strangers := []string{
		sentinel(ctx, t, engine, nil),
		sentinel(ctx, t, engine,
			map[string]string{"orch.cluster": "another", "orch.node": string(asked.ID()), "orch.job": "web", "orch.task": "web.0"}),
	}
	once := rig.Boxes(t, "once", 1)
	once.Restart.Attempts = 0
	rig.Submit(ctx, t, asked, once)
	rig.Submit(ctx, t, asked, rig.Boxes(t, "web", 3))
	rig.Settle(ctx, t, lab, "once", 1, rig.EngineTime)
	rig.Settle(ctx, t, lab, "web", 3, rig.EngineTime)
	killed, paused, other, gone := rig.TaskAt(ctx, t, asked, "web.0"), rig.TaskAt(ctx, t, asked, "web.1"),
		rig.TaskAt(ctx, t, asked, "web.2"), rig.TaskAt(ctx, t, asked, "once.0")

	must(t, engine.ContainerKill(ctx, killed.ContainerID, "SIGKILL"))
	must(t, engine.ContainerPause(ctx, paused.ContainerID))
	must(t, engine.ContainerRemove(ctx, gone.ContainerID, container.RemoveOptions{Force: true}))
	for _, n := range lab.Nodes() {
		for _, want := range []struct {
			before   api.Task
			same     bool // container
			epoch    uint64
			restarts int
			reason   string
		}{
			{killed, true, 1, 1, "restarted in place: killed by signal 9"},
			{paused, true, 1, 0, "paused"},
			{gone, false, 2, 1, ""},
			{other, true, 1, 0, ""},
		} {
			rig.Eventually(ctx, t, n.Name+" tells of "+want.before.ID, rig.EngineTime, func(ctx context.Context) error {
				now := rig.TaskAt(ctx, t, n, want.before.ID)
				if now.State != api.Running || now.Epoch != want.epoch || now.Restarts != want.restarts ||
					!strings.Contains(now.Reason, want.reason) || (now.ContainerID == want.before.ContainerID) != want.same {
					return fmt.Errorf("%s is %s (%s) in %.12s after %d restarts, was in %.12s; want %+v",
						now.Attempt, now.State, now.Reason, now.ContainerID, now.Restarts, want.before.ContainerID, want)
				}
				return nil
			})
		}
	}
	must(t, engine.ContainerUnpause(ctx, paused.ContainerID))
	rig.Eventually(ctx, t, "nothing is paused", rig.EngineTime, func(ctx context.Context) error {
		if now := rig.TaskAt(ctx, t, asked, paused.ID); now.Reason != "" || now.ContainerID != paused.ContainerID {
			return fmt.Errorf("%s (%s) is in %.12s", now.Attempt, now.Reason, now.ContainerID)
		}
		return nil
	})
	nothingLeft(ctx, t, lab, "web", "once")
	for _, id := range strangers {
		intact(ctx, t, engine, id)
	}
}

// sentinel starts a container that does not belong to the lab, with these labels, and returns its
// ID.
func sentinel(ctx context.Context, t testing.TB, engine *client.Client, labels map[string]string) string {
	t.Helper()
	c, err := engine.ContainerCreate(ctx, &container.Config{Image: rig.TinyTag(t), Cmd: []string{"sleep"}, Labels: labels},
		&container.HostConfig{NetworkMode: "host"}, nil, nil, "")
	if err != nil {
		t.Fatalf("create a container that is not orch's: %v", err)
	}
	t.Cleanup(func() {
		err := engine.ContainerRemove(context.Background(), c.ID, container.RemoveOptions{Force: true})
		if err != nil && !cerrdefs.IsNotFound(err) {
			t.Errorf("remove %.12s: %v", c.ID, err)
		}
	})
	must(t, engine.ContainerStart(ctx, c.ID, container.StartOptions{}))
	return c.ID
}

// intact checks that a container still runs and was never restarted.
func intact(ctx context.Context, t testing.TB, engine *client.Client, id string) {
	t.Helper()
	in, err := engine.ContainerInspect(ctx, id)
	if err == nil && (!in.State.Running || in.State.Paused || in.RestartCount != 0) {
		err = errors.New("it is " + in.State.Status)
	}
	if err != nil {
		t.Errorf("a container that is not of orch was touched: %v", err)
	}
}

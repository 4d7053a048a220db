package docker_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerGuest has a task use the network of another one, as behind a VPN. It waits for that, starts again when that
// does, and follows it to another node.
func TestDockerGuest(t *testing.T) {
	rig.Parallel(t)
	ctx, lab := rig.StartDocker(t, 2, lab.Config{})
	engine, n := lab.Engine(), lab.Nodes()[0]
	sidecar := ownNetwork(rig.Boxes(t, "web", 1, "get", "127.0.0.1:9000", "sleep")) // get fails in any other network
	sidecar.NetworkMode = "job:vpn"
	rig.Submit(ctx, t, n, sidecar)
	rig.Eventually(ctx, t, "web.0 waits", rig.EngineTime, func(ctx context.Context) error {
		const want = "needs the network of job vpn, which does not exist"
		if got := rig.TaskAt(ctx, t, n, "web.0"); got.State != api.Pending || got.Reason != want {
			return fmt.Errorf("it is %s: %s", got.State, got.Reason)
		}
		return nil
	})
	owner := ownNetwork(rig.Boxes(t, "vpn", 1, "listen", "9000"))
	owner.Update.Monitor = new(api.Duration(0))
	rig.Submit(ctx, t, n, owner)

	// together waits until both run, web.0 in the network that vpn.0 has now.
	together := func(when string) (vpn, web api.Task) {
		t.Helper()
		rig.Eventually(ctx, t, "web.0 uses the network of vpn.0 "+when, rig.EngineTime, func(ctx context.Context) error {
			vpn, web = rig.TaskAt(ctx, t, n, "vpn.0"), rig.TaskAt(ctx, t, n, "web.0")
			if vpn.State != api.Running || web.State != api.Running || vpn.Node != web.Node || vpn.Serving != nil {
				return fmt.Errorf("vpn.0 is %s on %s, and web.0 %s on %s", vpn.State, vpn.NodeName, web.State, web.NodeName)
			}
			if in := inspect(ctx, t, engine, web.ContainerID); in.HostConfig.NetworkMode !=
				container.NetworkMode("container:"+vpn.ContainerID) {
				return fmt.Errorf("it has the network %s", in.HostConfig.NetworkMode)
			}
			if !web.StartedAt.After(*vpn.StartedAt) {
				return fmt.Errorf("it started at %s, and vpn.0 at %s", web.StartedAt, vpn.StartedAt)
			}
			return nil
		})
		return vpn, web
	}
	vpn, web := together("at first")
	must(t, engine.ContainerKill(ctx, vpn.ContainerID, "KILL"))
	rig.Eventually(ctx, t, "vpn.0 starts again", rig.EngineTime, func(ctx context.Context) error {
		if got := rig.TaskAt(ctx, t, n, "vpn.0"); got.Restarts == 0 || got.State != api.Running {
			return fmt.Errorf("it is %s after %d restarts", got.State, got.Restarts)
		}
		return nil
	})
	if _, again := together("after that was killed"); again.ContainerID != web.ContainerID || again.Restarts == 0 {
		t.Errorf("web.0 runs in %.12s after %d restarts, want %.12s and a restart", again.ContainerID, again.Restarts, web.ContainerID)
	}

	rig.Typist(ctx, t, lab, n)(0, "node", "drain", vpn.NodeName)
	if moved, _ := together("after a drain"); moved.Node == vpn.Node {
		t.Errorf("vpn.0 runs on %s, which has drained", moved.NodeName)
	}
}

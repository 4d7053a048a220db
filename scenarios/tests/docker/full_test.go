package docker_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerDiskIsFull has a container with a volume and an ingress port on a node whose table cannot be written. The port goes on
// leading to it, also after a restart of the agent. Nobody advises a move, and the container can be removed.
func TestDockerDiskIsFull(t *testing.T) {
	rig.Parallel(t)
	rig.NeedDisks(t)
	ctx, lab := rig.StartDocker(t, 1, lab.Config{Disk: rig.OwnDisk})
	n := lab.Nodes()[0]
	types := rig.Typist(ctx, t, lab, n)
	_, volume := counter(t, lab)
	address := fmt.Sprintf("127.0.0.1:%d", n.Base+5) // among the ports that the lab keeps for the node
	types(0, "run", "--name", "db", "--pull", "never", "-v", volume+":/data", "--ingress", address+":25", rig.TinyTag(t), "greet", "25")
	answers := func() {
		t.Helper()
		rig.Eventually(ctx, t, "db answers at "+address, rig.EngineTime, func(ctx context.Context) error {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			if err != nil {
				return err
			}
			defer conn.Close()
			_ = conn.SetReadDeadline(time.Now().Add(5 * time.Second))
			_, err = io.ReadFull(conn, make([]byte, 1))
			return err
		})
	}
	answers()
	before := rig.TasksOf(ctx, t, n, "db")[0]

	must(t, lab.FillDisk(n, 0))
	rig.Outgrow(ctx, t, n, n)
	answers()
	must(t, lab.Terminate(ctx, n))
	rig.BringBack(ctx, t, lab, n)
	rig.AllSay(ctx, t, lab, n, "is full")
	answers()
	if now := rig.TasksOf(ctx, t, n, "db")[0]; now.ContainerID != before.ContainerID ||
		now.Restarts != 0 || strings.Contains(now.Reason, "orch move") {
		t.Errorf("db is %s in %.12s after %d restarts (%s), want that it still runs in %.12s",
			now.State, now.ContainerID, now.Restarts, now.Reason, before.ContainerID)
	}

	// The reserve is used up, so the removal is stored only if it happens to fit into free pages. It takes effect either way.
	_, err := n.Service().Remove(ctx, "db", api.WriteOptions{})
	if api.CodeOf(err) != api.NotStored {
		must(t, err)
	}
	t.Logf("the removal returned %v", err)
	rig.HasNone(ctx, t, n, "db")

	must(t, lab.FreeDisk(n))
	rig.AllSay(ctx, t, lab, n, "")
}

package nodes_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// Each test here causes an alert about a node, sees it on another node, types the command that it names, and sees it end. A wrong clock
// cannot be had on one machine: TestClusterAlertOfClock in package peer has whole nodes with one.

func onlookerAt(t *testing.T, n *lab.Node) rig.Onlooker {
	t.Helper()
	binary, err := rig.OrchBinary()
	must(t, err)
	return rig.Onlooker{T: t, Get: func(ctx context.Context) ([]byte, error) { return n.Raw(ctx, "/v1/alerts") },
		Shell: func(ctx context.Context, line string) *exec.Cmd {
			cmd := exec.CommandContext(ctx, "sh", "-c", `orch() { "$0" "$@"; }; `+line, binary)
			cmd.Env = []string{"ORCH_API=" + n.APIAddr()}
			return cmd
		}}
}

func TestAlertsOfDiskAndDeadNode(t *testing.T) {
	rig.Parallel(t)
	ctx, l := diskLab(t, 3)
	n1, n3 := l.Nodes()[0], l.Nodes()[2]
	user := onlookerAt(t, n1)
	user.Awaits(ctx)

	must(t, l.FillDisk(n3, rig.OwnDisk/16))
	user.Follows(ctx, api.AlertDiskLow, 0, "the disk of node n3 is nearly full")
	must(t, l.FreeDisk(n3))
	user.Awaits(ctx)

	jobs := []string{"a", "b", "c", "d"}
	for _, name := range jobs {
		rig.Place(ctx, t, l, n1, onlyOn(n3, rig.Sleeper(name, 2)), rig.Patience)
	}
	must(t, l.KillHost(ctx, n3))
	rig.Says(t, "the command", user.Follows(ctx, api.AlertNodeAway, 0, "node n3", "8 tasks"), "a.0", "d.1", "n3 failed")
	for _, name := range jobs {
		rig.Remove(ctx, t, n1, name)
	}
	rig.Eventually(ctx, t, "no task waits", rig.Patience, func(ctx context.Context) error {
		if a := user.Awaits(ctx, api.AlertNodeAway)[0]; !strings.Contains(a.Message, "no tasks are waiting") {
			return fmt.Errorf("it says %q", a.Message)
		}
		return nil
	})
	user.Follows(ctx, api.AlertNodeAway, 0, "check its power and network")
	rig.Typist(ctx, t, l, n1)(0, "node", "rm", n3.Name)
	user.Awaits(ctx)
	onlookerAt(t, l.Nodes()[1]).Awaits(ctx)
}

// A firewall is between two nodes, and a third one sees both.
func TestAlertOfBrokenLink(t *testing.T) {
	idle := rig.ParallelLong(t)
	rig.NeedNetwork(t)
	_, l := rig.StartLab(t, 3, lab.Config{Network: true})

	// The alert takes 90 s if only one end reports the link, and a repaired link is probed every 45 s.
	ctx := rig.Deadline(t, 3*rig.Patience)
	user := onlookerAt(t, l.Nodes()[0])
	user.Awaits(ctx)
	must(t, l.Cut(ctx, &lab.Cut{From: l.Nodes()[1:2], To: l.Nodes()[2:], BothWays: true, Loss: lab.Refusal}))
	idle()
	rig.Says(t, "the command", user.Follows(ctx, api.AlertNodeCutOff, 0, "n2", "n3", "no connection"),
		l.Nodes()[1].GossipAddr(), l.Nodes()[2].GossipAddr())
	must(t, l.Mend(ctx))
	user.Awaits(ctx)
}

// TestAlertsOfVersionsAndClone has a node of the latest release. In place of waiting for a day, it moves back the
// time that one node has stored.
func TestAlertsOfVersionsAndClone(t *testing.T) {
	rig.ParallelLong(t)
	released := releasetest.Latest.Binary(t)
	var upgraded atomic.Bool
	ctx, l := rig.StartLab(t, 3, lab.Config{BinaryOf: func(node string) string {
		if node == "n3" && !upgraded.Load() {
			return released
		}
		return ""
	}})
	n2, n3 := l.Nodes()[1], l.Nodes()[2]
	user, file := onlookerAt(t, l.Nodes()[0]), filepath.Join(n2.DataDir, "versions.vary")
	rig.Eventually(ctx, t, "n2 has noted that the versions differ", rig.Patience, func(context.Context) error {
		_, err := os.Stat(file)
		return err
	})
	user.Awaits(ctx)
	must(t, l.Terminate(ctx, n2))
	testkit.Write(t, file, time.Now().Add(-25*time.Hour).Format(time.RFC3339))
	copied := filepath.Join(t.TempDir(), "data")
	must(t, os.CopyFS(copied, os.DirFS(n2.DataDir)))
	rig.BringBack(ctx, t, l, n2)
	rig.Says(t, "the command", user.Follows(ctx, api.AlertVersionsVary, 0, " on n3", " on n1, n2"), "VERSION", "n3")
	must(t, l.Terminate(ctx, n3))
	upgraded.Store(true)
	rig.BringBack(ctx, t, l, n3)
	user.Awaits(ctx)

	base, claim, err := lab.ClaimBlock(n3.Base + 100)
	must(t, err)
	defer claim.Close()
	binary, err := rig.OrchBinary()
	must(t, err)
	clone := exec.Command(binary, "start", "--data-dir", copied, "--ports", strconv.Itoa(base), "--bind", "127.0.0.1",
		"--advertise", "127.0.0.1", "--drivers", "process", "--profile", "fast")
	start(t, clone)
	at := fmt.Sprint("127.0.0.1:", base+1)
	rig.Says(t, "the command", user.Follows(ctx, api.AlertNodeTwin, 0, "node n2", at), "the host at "+at, "stop its agent")
	must(t, clone.Process.Signal(os.Interrupt))
	user.Awaits(ctx)
}

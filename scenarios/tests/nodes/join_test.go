package nodes_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// joinAt runs orch join on the machine of a node.
func joinAt(ctx context.Context, t *testing.T, lab *lab.Lab, n *lab.Node, at, token string) lab.Output {
	t.Helper()
	out, err := lab.Orch(ctx, "join", at, "--token-file", token, "--data-dir", n.DataDir, "--ports", strconv.Itoa(n.Base))
	must(t, err)
	return out
}

// TestJoinARunningAgent runs orch join where an agent runs already: with wrong arguments, when the
// node is alone, when it is a member already, and when it has jobs. Then the node leaves.
func TestJoinARunningAgent(t *testing.T) {
	rig.Parallel(t)
	ctx, l := rig.StartLab(t, 1, lab.Config{})
	secondName := func(string) []string { return []string{"--name", "n2"} } // orch join warns if both nodes are named n1
	_, alone := rig.StartLab(t, 1, lab.Config{Flags: secondName})
	first, n := l.Nodes()[0], alone.Nodes()[0]
	token, err := l.TokenFile(ctx)
	must(t, err)
	foreign, err := alone.TokenFile(ctx)
	must(t, err)
	home, err := n.Service().Cluster(ctx)
	must(t, err)

	out := joinAt(ctx, t, l, n, "127.0.0.1:1", token) // nobody is there
	if out.Code != 1 || !strings.Contains(out.Stderr, "cannot reach 127.0.0.1:1") {
		t.Errorf("an unreachable peer: %+v", out)
	}
	must(t, n.AwaitReady(ctx))
	if back, err := n.Service().Cluster(ctx); err != nil || back.ID != home.ID || back.Nodes.Known != 1 {
		t.Errorf("after a failed join it is in %+v, %v, want %s", back, err, home.ID)
	}

	out = joinAt(ctx, t, l, n, first.GossipAddr(), strangeToken(t))
	if out.Code != 8 || !strings.Contains(out.Stderr, "wrong token") {
		t.Errorf("the token of neither: %+v", out)
	}
	must(t, n.AwaitReady(ctx))

	out = joinAt(ctx, t, l, n, first.GossipAddr(), token)
	if out.Code != 0 || !strings.HasPrefix(out.Stdout, "joined cluster ") || !strings.Contains(out.Stdout, "(2 nodes)") {
		t.Fatalf("alone, without a job: %+v", out)
	}
	t.Logf("joined in %s", out.Took.Round(time.Millisecond))
	for range 2 {
		out = joinAt(ctx, t, l, n, first.GossipAddr(), token)
		if out.Code != 0 ||
			out.Stdout != "already a member (2 nodes)\n" || out.Stderr != "" {
			t.Errorf("a member already: %+v", out)
		}
	}
	out, err = l.Orch(ctx, "join", first.GossipAddr(), "--token-file", token,
		"--data-dir", n.DataDir, "--ports", strconv.Itoa(n.Base), "--name", "other")
	if err != nil || out.Code != 0 || !strings.Contains(out.Stderr, "--name is ignored because the agent is already running") {
		t.Errorf("a name for the agent that runs: %+v, %v", out, err)
	}
	for _, at := range []*lab.Node{first, n} {
		must(t, lab.Eventually(ctx, "two nodes at "+at.Name, func() error { return sees(ctx, at, 2) }))
	}
	rig.Submit(ctx, t, n, rig.Sleeper("web", 2))
	out = joinAt(ctx, t, l, n, "127.0.0.1:1", foreign)
	if out.Code != 4 ||
		!strings.Contains(out.Stderr, "(2 nodes, 1 job)") ||
		!strings.Contains(out.Stderr, "hint: clusters cannot be merged; first run: orch leave") {
		t.Errorf("with peers and a job: %+v", out)
	}

	must(t, alone.Kill(ctx, n)) // its disk must have the new cluster
	must(t, alone.Restart(ctx, n))
	must(t, lab.Eventually(ctx, "it is back", func() error { return sees(ctx, n, 2) }))
	_, err = l.Orch(ctx, "rm", "web", "--api", first.APIAddr())
	must(t, err)
	out, err = l.Orch(ctx, "leave", "--api", n.APIAddr())
	if err != nil || out.Code != 0 {
		t.Fatalf("leave: %+v, %v", out, err)
	}
	must(t, lab.Eventually(ctx, "the agent ends", func() error {
		if n.Running() {
			return errors.New("it runs")
		}
		return nil
	}))
	if got := strings.Join(testkit.Names(t, n.DataDir), " "); got != "key lock" {
		t.Errorf("after it left there are %s, want the key and the lock", got)
	}
}

// strangeToken returns a file with the token of a cluster that does not exist.
func strangeToken(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "token")
	testkit.Write(t, path, identity.NewSecret().Token())
	return path
}

// TestWaysToJoin has machines join a cluster of one node: one where an agent was tried out
// and ended again, one that is started as by the unit for systemd, and one that has a job of
// its own, which is refused.
func TestWaysToJoin(t *testing.T) {
	rig.Parallel(t)
	ctx, l := rig.StartLab(t, 1, lab.Config{})
	first := l.Nodes()[0]
	token, err := l.TokenFile(ctx)
	must(t, err)
	cluster, err := first.Service().Cluster(ctx)
	must(t, err)

	t.Run("after trying it out", func(t *testing.T) {
		_, alone := rig.StartLab(t, 1, lab.Config{})
		n := alone.Nodes()[0]
		must(t, alone.Terminate(ctx, n))
		must(t, n.Join(ctx, first, token))
		must(t, lab.Eventually(ctx, "two nodes", func() error { return sees(ctx, n, 2) }))
	})
	t.Run("by the environment", func(t *testing.T) {
		_, other := rig.NewLab(t, lab.Config{Env: []string{"ORCH_JOIN=" + first.GossipAddr(), "ORCH_TOKEN_FILE=" + token}})
		n, err := other.AddNode(ctx, api.Resources{CPUs: 1000, Memory: 1 << 30})
		must(t, err)
		must(t, other.Kill(ctx, n)) // it is a member from the moment in which it was ready
		must(t, other.Restart(ctx, n))
		if c, err := n.Service().Cluster(ctx); err != nil || c.ID != cluster.ID {
			t.Errorf("after a restart it is in cluster %s, %v, want %s", c.ID, err, cluster.ID)
		}
	})
	t.Run("with a job of its own", func(t *testing.T) {
		_, busy := rig.StartLab(t, 1, lab.Config{})
		n := busy.Nodes()[0]
		rig.Place(ctx, t, busy, n, rig.Sleeper("web", 1), rig.Patience)
		must(t, busy.Terminate(ctx, n))
		wants(ctx, t, l, []string{"belongs to cluster", "hint: "}, "join", first.GossipAddr(),
			"--token-file", token, "--data-dir", n.DataDir, "--ports", strconv.Itoa(n.Base))
	})
}

// sees returns an error unless a node sees want nodes alive.
func sees(ctx context.Context, n *lab.Node, want int) error {
	c, err := n.Service().Cluster(ctx)
	if err == nil && c.Nodes.Alive != want {
		err = fmt.Errorf("%s sees %d nodes alive, want %d", n.Name, c.Nodes.Alive, want)
	}
	return err
}

// TestUnixSocket has the API of an agent on a Unix socket. After a kill the socket is left behind,
// and the next agent replaces it.
func TestUnixSocket(t *testing.T) {
	rig.Parallel(t)
	ctx, lab := rig.StartLab(t, 1, lab.Config{Sockets: true})
	n := lab.Nodes()[0]
	socket := strings.TrimPrefix(n.APIAddr(), "unix://")
	info, err := os.Stat(socket)
	must(t, err)
	if info.Mode().Perm() != 0o660 {
		t.Errorf("the socket has the mode %o, want 660", info.Mode().Perm())
	}
	wants(ctx, t, lab, []string{socket, "the socket is in use"},
		"start", "--data-dir", t.TempDir(), "--ports", freeBlock(t), "--api", n.APIAddr())
	rig.Place(ctx, t, lab, n, rig.Sleeper("web", 1), rig.Patience)
	must(t, lab.Kill(ctx, n)) // leaves the socket behind
	must(t, lab.Restart(ctx, n))
	rig.Settle(ctx, t, lab, "web", 1, rig.Patience)
	out, err := lab.Orch(ctx, "ps", "-q", "--api", "127.0.0.1:1,"+n.APIAddr()) // the first refuses
	if err != nil || out.Code != 0 || out.Stdout != "web.0\n" {
		t.Errorf("orch ps over the socket: %+v, %v", out, err)
	}
}

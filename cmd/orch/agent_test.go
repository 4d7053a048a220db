package main

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/identity"
)

func TestSystemd(t *testing.T) {
	got := call(nil, setup{args: []string{"systemd", "--binary", "/opt/orch/orch"}})
	for _, line := range []string{"ExecStart=/opt/orch/orch start --data-dir /var/lib/orch",
		"EnvironmentFile=-/etc/orch/env", "Restart=on-failure", "Type=notify", "KillMode=process", "OOMPolicy=continue", "CPUWeight=500"} {
		if !strings.Contains(got.out, "\n"+line+"\n") {
			t.Errorf("the unit has no line %s:\n%s", line, got.out)
		}
	}
	for _, bad := range []string{"orch", "/a b", "/a\nExecStart=/bin/sh", "/100%"} {
		call(nil, setup{args: []string{"systemd", "--binary", bad}}).want(t, exit.Usage)
	}
	verify, err := exec.LookPath("systemd-analyze")
	if err != nil {
		t.Skip("no systemd here")
	}
	self, err := os.Executable() // a program that is there
	testkit.Must(t, err)
	file := filepath.Join(t.TempDir(), "orch.service")
	testkit.Write(t, file, call(nil, setup{args: []string{"systemd", "--binary", self}}).out)
	if out, err := exec.Command(verify, "verify", file).CombinedOutput(); strings.Contains(string(out), "orch.service") {
		t.Errorf("systemd-analyze verify: %v\n%s", err, out)
	}
}

// If an agent runs here, join sends it the token.
func TestJoinAsks(t *testing.T) {
	token := identity.NewSecret().Token()
	run := func(f *fake, stdin string, more ...string) result {
		args := append([]string{"join", "n1", "n2:7171", "--token-file", "-", "--data-dir", t.TempDir()}, more...)
		return call(f, setup{stdin: stdin, args: args})
	}
	f := newCluster(nil)
	f.joined = api.Joined{Cluster: api.Cluster{ID: "p7nsv65s", Nodes: api.NodeCount{Known: 3, Alive: 3}}}
	got := run(f, token+"\n", "--join-timeout", "20s").want(t, exit.Done).wantOut(t, "joined cluster p7nsv65s (3 nodes)\n")
	got.wantCalls(t, "join "+token+" [n1 n2:7171] 20s")
	f.joined.Already = true
	run(f, token).want(t, exit.Done).wantOut(t, "already a member (3 nodes)\n")
	f.refused = api.Errorf(api.OtherCluster, "this node belongs to cluster kids6ijy (3 nodes, 2 jobs)").WithHint("orch leave first")
	run(f, token).want(t, exit.Refused, "(3 nodes, 2 jobs)\nhint: orch leave first\n")
	f.refused = api.Errorf(api.JoinFailed, "cannot reach n1")
	run(f, token).want(t, exit.Error)
	run(newCluster(nil), "").want(t, exit.Error).wantCalls(t, "")
}

// --join-timeout includes the time to open the drivers. A driver that waited for its own limit would fail with other words.
func TestJoinDoesNotWaitForAnEngine(t *testing.T) {
	dir := t.TempDir()
	socket := filepath.Join(dir, "engine")
	l, err := net.Listen("unix", socket) // takes calls, and never answers one
	testkit.Must(t, err)
	defer l.Close()
	t.Setenv("DOCKER_HOST", "unix://"+socket)
	f := newCluster(nil)
	f.err = errUnreachable() // no agent runs here
	got := call(f, setup{stdin: identity.NewSecret().Token(), args: []string{"join", "127.0.0.1:1", "--token-file", "-",
		"--data-dir", filepath.Join(dir, "data"), "--api", "unix://" +
			filepath.Join(dir, "api"), "--drivers", "docker", "--join-timeout", "100ms"}})
	if got.code != exit.Error || !strings.Contains(got.err, "driver docker: no answer") || !strings.Contains(got.err, "--join-timeout") {
		t.Errorf("got %s, want that the time of the join is over", got.text())
	}
}

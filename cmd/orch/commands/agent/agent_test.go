package agent_test

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/identity"
)

func TestSystemd(t *testing.T) {
	got := clitest.Call(nil, clitest.Setup{Args: []string{"systemd", "--binary", "/opt/orch/orch"}})
	for _, line := range []string{"ExecStart=/opt/orch/orch start --data-dir /var/lib/orch",
		"EnvironmentFile=-/etc/orch/env", "Restart=on-failure", "Type=notify", "KillMode=process", "OOMPolicy=continue", "CPUWeight=500",
		"ConfigurationDirectoryMode=0700"} {
		if !strings.Contains(got.Out, "\n"+line+"\n") {
			t.Errorf("the unit has no line %s:\n%s", line, got.Out)
		}
	}
	for _, bad := range []string{"orch", "/a b", "/a\nExecStart=/bin/sh", "/100%"} {
		clitest.Call(nil, clitest.Setup{Args: []string{"systemd", "--binary", bad}}).Want(t, exit.Usage)
	}
	verify, err := exec.LookPath("systemd-analyze")
	if err != nil {
		t.Skip("no systemd here")
	}
	self, err := os.Executable() // a program that is there
	testkit.Must(t, err)
	file := filepath.Join(t.TempDir(), "orch.service")
	testkit.Write(t, file, clitest.Call(nil, clitest.Setup{Args: []string{"systemd", "--binary", self}}).Out)
	if out, err := exec.Command(verify, "verify", file).CombinedOutput(); strings.Contains(string(out), "orch.service") {
		t.Errorf("systemd-analyze verify: %v\n%s", err, out)
	}
}

// If an agent runs here, join sends it the token.
func TestJoinAsks(t *testing.T) {
	token := identity.NewSecret().Token()
	run := func(f *clitest.Fake, stdin string, more ...string) clitest.Result {
		args := append([]string{"join", "n1", "n2:7171", "--token-file", "-"}, more...)
		return clitest.Call(f, clitest.Setup{Stdin: stdin, Args: args})
	}
	f := clitest.NewCluster(nil)
	f.Joined = api.Joined{Cluster: api.Cluster{ID: "p7nsv65s", Nodes: api.NodeCount{Known: 3, Alive: 3}}}
	got := run(f, token+"\n", "--join-timeout", "20s").Want(t, exit.Done).WantOut(t, "joined cluster p7nsv65s (3 nodes)\n")
	got.WantCalls(t, "join "+token+" [n1 n2:7171] 20s")
	f.Joined.Already = true
	run(f, token).Want(t, exit.Done).WantOut(t, "already a member (3 nodes)\n")
	f.Refused = api.Errorf(api.OtherCluster, "this node belongs to cluster kids6ijy (3 nodes, 2 jobs)").WithHint("orch leave first")
	run(f, token).Want(t, exit.Refused, "(3 nodes, 2 jobs)\nhint: orch leave first\n")
	f.Refused = api.Errorf(api.JoinFailed, "cannot reach n1")
	run(f, token).Want(t, exit.Error)
	run(clitest.NewCluster(nil), "").Want(t, exit.Error).WantCalls(t, "")
}

// --join-timeout includes the time to open the drivers. A driver that waited for its own limit would fail with other words.
func TestJoinDoesNotWaitForAnEngine(t *testing.T) {
	dir := t.TempDir()
	socket := filepath.Join(dir, "engine")
	l, err := net.Listen("unix", socket) // takes calls, and never answers one
	testkit.Must(t, err)
	defer l.Close()
	t.Setenv("DOCKER_HOST", "unix://"+socket)
	f := clitest.NewCluster(nil)
	f.Err = clitest.Unreachable() // no agent runs here
	got := clitest.Call(f, clitest.Setup{Stdin: identity.NewSecret().Token(), Args: []string{"join", "127.0.0.1:1", "--token-file", "-",
		"--data-dir", filepath.Join(dir, "data"), "--api", "unix://" +
			filepath.Join(dir, "api"), "--drivers", "docker", "--join-timeout", "100ms"}})
	if got.Code != exit.Error || !strings.Contains(got.Err, "driver docker: timed out") || !strings.Contains(got.Err, "--join-timeout") {
		t.Errorf("got %s, want that the time of the join is over", got.Text())
	}
}

// An agent cannot listen on the address of another machine.
func TestORCHAPINamesANode(t *testing.T) {
	for _, command := range []string{"start", "join n1"} {
		args := append(strings.Fields(command), "--data-dir", t.TempDir())
		got := clitest.Call(nil, clitest.Setup{Args: args, Env: map[string]string{"ORCH_API": "192.0.2.77:7070", "ORCH_TYPO": "x"}})
		got.Want(t, exit.Usage, "ORCH_API=192.0.2.77:7070: cannot listen on 192.0.2.77: not an address of this host")
		if !strings.Contains(got.Err, "warning: unknown environment variable ORCH_TYPO;") ||
			strings.Contains(got.Err, "variable ORCH_API;") {
			t.Errorf("%s warns of %s", command, got.Err)
		}
	}
}

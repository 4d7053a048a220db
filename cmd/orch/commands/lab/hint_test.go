package lab_test

import (
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/scenarios/lab/daemon"
)

func TestSecondShellIsPointedToTheLab(t *testing.T) {
	home, err := os.MkdirTemp("/tmp", "lab") // the path of a socket must be short
	testkit.Must(t, err)
	defer os.RemoveAll(home)
	t.Setenv("HOME", home)
	t.Setenv("XDG_CACHE_HOME", "")
	orch := func(args ...string) clitest.Result {
		return clitest.Call(&clitest.Fake{Err: clitest.Unreachable()}, clitest.Setup{Args: args, Env: map[string]string{"HOME": home}})
	}
	orch("ps").Want(t, exit.Unreachable, "orch start", "sudo orch lab ls")

	cache, err := os.UserCacheDir()
	testkit.Must(t, err)
	dir := filepath.Join(cache, "orch-lab")
	testkit.Must(t, os.MkdirAll(dir, 0o700))
	l, err := net.Listen("unix", filepath.Join(dir, "keeper.sock"))
	testkit.Must(t, err)
	defer l.Close()
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			_ = json.NewDecoder(c).Decode(new(daemon.Request))
			_ = json.NewEncoder(c).Encode(daemon.Response{Nodes: []daemon.Node{{API: "n1:7300"}, {API: "n2:7300"}}})
			_ = c.Close()
		}
	}()

	const hint = "hint: a lab is running on this host. To use it in this shell, run: export ORCH_API=n1:7300,n2:7300\n"
	orch("ps").Want(t, exit.Unreachable, hint)
	orch("ps", "--api", "other:7300").Want(t, exit.Unreachable, "hint: is the agent running?")
}

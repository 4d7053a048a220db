package commands_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestGolden(t *testing.T) {
	for name, line := range map[string]string{
		"ps":               "ps",
		"ps-wide":          "ps -o wide web",
		"ps-quiet":         "ps -q",
		"ps-filter":        "ps -f state=running -f node=home",
		"jobs":             "jobs",
		"jobs-wide":        "ls -o wide",
		"jobs-filter":      "jobs -q -f label=tier=front",
		"nodes":            "nodes",
		"nodes-wide":       "node ls -o wide",
		"node-cordon":      "node cordon self -o table",
		"node-label":       "node label vps1 disk=nvme zone- -o wide",
		"nodes-quiet":      "nodes -q -f driver=process",
		"explain-job":      "explain web",
		"explain-all":      "explain web --all",
		"explain-task":     "explain web.1",
		"explain-pending":  "explain web.2",
		"explain-expired":  "explain web.0",
		"explain-not":      "explain nosuch",
		"explain-lines":    "explain --all -o ndjson",
		"explain-json":     "explain web.1 -o json",
		"explain-job-json": "explain nightly -o json",
		"help-exit-codes":  "help exit-codes",
		"node-rm":          "node rm vps2",
		"node-rm-alive":    "node rm vps1",
		"node-rm-not":      "node rm vps9",
	} {
		t.Run(name, func(t *testing.T) {
			clitest.CheckGolden(t, name, clitest.Orch(clitest.ExampleCluster(), strings.Fields(line)...).Transcript())
		})
	}
}

func TestLongTextsAreCutOnlyOnATerminal(t *testing.T) {
	long := strings.Repeat("because ", 20) + "that"
	f := clitest.ExampleCluster()
	f.TasksAt = clitest.Steps([]api.Task{clitest.Because(clitest.Task(0, api.Pending, ""), long)})
	for _, c := range []struct {
		setup clitest.Setup
		whole bool
	}{
		{clitest.Setup{Args: []string{"ps"}}, true},
		{clitest.Setup{Args: []string{"ps"}, Terminal: true}, false},
		{clitest.Setup{Args: []string{"ps", "--no-trunc"}, Terminal: true}, true},
	} {
		if got := strings.Contains(clitest.Call(f, c.setup).Out, long); got != c.whole {
			t.Errorf("%v on a terminal=%v: shows the whole reason: %v, want %v", c.setup.Args, c.setup.Terminal, got, c.whole)
		}
	}
}

func TestRemoteNamesCannotDriveTheTerminal(t *testing.T) {
	f := clitest.ExampleCluster()
	f.NodeList[0].Name = "vps1\x1b[2J\u202e\n"
	f.OwnView.Name, f.OwnView.Isolated = "a\x1b]0;x\x07", true
	got := clitest.Orch(f, "nodes")
	if all := got.Out + got.Err; strings.ContainsAny(all, "\x1b\x07\u202e") {
		t.Errorf("got control characters in %q", all)
	}
	if !strings.Contains(got.Out, `vps1\x1b[2J\u202e\n *`) {
		t.Errorf("got %q, want the name with escapes", got.Out)
	}
	got.Want(t, exit.Done, "cannot reach any other node (3 known)")
}

func TestVersion(t *testing.T) {
	f := clitest.ExampleCluster()
	got := clitest.Orch(f, "version")
	if got.Code != 0 || !strings.Contains(got.Out, "server vps1  9.9.9") || !strings.Contains(got.Out, "client") {
		t.Errorf("got %s", got.Text())
	}
	f.Err = clitest.Unreachable()
	got = clitest.Orch(f, "version", "-o", "json")
	if got.Code != 0 || !strings.Contains(got.Out, `"server":null`) || !strings.Contains(got.Err, "no server: ") {
		t.Errorf("without a node: got %s", got.Text())
	}
	f.Err = api.Errorf(api.Unauthorized, "no token")
	clitest.Orch(f, "version").Want(t, exit.Forbidden)
}

package job_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// A list shows which ports can be reached from outside.
func TestPortsShowTheirAddress(t *testing.T) {
	f := clitest.ExampleCluster()
	ports := []api.Port{{Target: 6379, Published: 6379, Protocol: "tcp", HostIP: "127.0.0.1"},
		{Target: 80, Published: 8080, Protocol: "tcp", HostIP: "::1"}}
	f.JobList[1].Ports = ports
	one := clitest.Task(0, api.Running, "vps1")
	one.Ports = ports
	f.TasksAt = clitest.Steps([]api.Task{one})
	const text = "127.0.0.1:6379->6379/tcp, [::1]:8080->80/tcp"
	for _, line := range []string{"ps", "ps -o wide", "ps -o csv", "jobs -o wide", "jobs -o csv"} {
		if got := clitest.Call(f, clitest.Setup{Args: strings.Fields(line)}); got.Code != 0 || !strings.Contains(got.Out, text) {
			t.Errorf("%s: got %s, want %s in it", line, got.Text(), text)
		}
	}
	if got := clitest.Call(f, clitest.Setup{Args: []string{"jobs", "-o", "json"}}); !strings.Contains(got.Out, `"host_ip": "127.0.0.1"`) &&
		!strings.Contains(got.Out, `"host_ip":"127.0.0.1"`) {
		t.Errorf("jobs -o json: got %s", got.Text())
	}
}

// TestPublishOnIsAnAddressOfThisMachine uses 203.0.113.0/24, which is for documentation:
// no machine has such an address.
func TestPublishOnIsAnAddressOfThisMachine(t *testing.T) {
	got := clitest.Call(clitest.NewCluster(nil), clitest.Setup{Args: []string{"start", "--data-dir", t.TempDir() + "/new", "--publish-on", "203.0.113.9"}})
	got.Want(t, exit.Error, "--publish-on 203.0.113.9: not an address of this host (available: 127.0.0.1")
}

package job_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestLoopbackIngressInPortsColumn(t *testing.T) {
	task := clitest.Task(0, api.Running, "n1")
	task.Ports = []api.Port{
		{Published: 80, Target: 80, Protocol: "tcp", Mode: api.PortIngress},
		{Published: 8080, Target: 80, Protocol: "tcp", Mode: api.PortIngress, HostIP: "127.0.0.1"},
	}
	f := clitest.NewCluster(clitest.Steps([]api.Task{task}))
	clitest.Orch(f, "run", "-d", "--name", "web", "nginx").Want(t, exit.Done)
	f.JobList[0].Ports = task.Ports
	f.ServiceList = []api.NamedService{{Job: "web", Ingress: task.Ports}}

	for _, command := range []string{"ps", "jobs", "services"} {
		for format, want := range map[string]string{
			"wide": "*:80->80/tcp, 127.0.0.1:8080->80/tcp",
			"csv":  "*:80->80/tcp, *:127.0.0.1:8080->80/tcp",
		} {
			if got := clitest.Orch(f, command, "-o", format); !strings.Contains(got.Out, want) {
				t.Errorf("%s -o %s: got %s, want %q", command, format, got.Text(), want)
			}
		}
	}
}

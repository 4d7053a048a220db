package network_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
)

// Each command that may give a job a port says on which nodes that is closed, also if no task answers yet.
func TestChangesWarnOfClosedPorts(t *testing.T) {
	const want = "warning: port 80 on n2, n3 is not forwarded to web: it is taken\nwarning: port 80 on n4 is not forwarded to web: it is forbidden\n"
	for _, line := range []string{"update -d --ingress 80:8080 web", "scale -d web=2", "restart -d web"} {
		f := clitest.ExampleCluster()
		f.JobList[1].Ports = []api.Port{{Target: 8080, Published: 80, Protocol: "tcp", Mode: api.PortIngress}}
		f.ServiceList = []api.NamedService{
			{Job: "web", ClosedPorts: []api.ClosedPort{
				{Port: 80, NodeName: "n2", Reason: "it is taken"}, {Port: 80, NodeName: "n3", Reason: "it is taken"},
				{Port: 80, NodeName: "n4", Reason: "it is forbidden"},
			}},
			{Job: "other", ClosedPorts: []api.ClosedPort{{Port: 81, NodeName: "n2", Reason: "it is taken"}}},
		}
		if got := clitest.Orch(f, strings.Fields(line)...); got.Code != 0 || !strings.HasSuffix(got.Err, want) {
			t.Errorf("orch %s: got %s, want the warnings %q", line, got.Text(), want)
		}
		f.ServiceList = []api.NamedService{{Job: "web", Tasks: []api.ServiceTask{{Ready: true}},
			Reason: "n1 refused a connection at 12:00:00: no task of web is ready"}}
		if got := clitest.Orch(f, strings.Fields(line)...); got.Code != 0 || strings.Contains(got.Err, "warning") {
			t.Errorf("orch %s, with all ports open: got %s, want no warning", line, got.Text())
		}
	}
}

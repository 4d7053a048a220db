package jobview

import (
	"context"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// A publisher is a cluster whose node a responds, and whose node b runs web.
type publisher struct{ console.Client }

func (publisher) Nodes(context.Context) ([]api.Node, error) {
	return []api.Node{{ID: "b", Name: "b", Address: "[2001:db8::2]:7071"}, {ID: "a", Name: "a", Address: "192.0.2.1:7071", Self: true}}, nil
}

func (publisher) Services(context.Context) ([]api.NamedService, error) {
	return []api.NamedService{{
		Job:         "web",
		Tasks:       []api.ServiceTask{{Node: "a"}, {Node: "b", Ready: true}},
		Ingress:     []api.Port{{Published: 81}, {Published: 82}},
		ClosedPorts: []api.ClosedPort{{Port: 82, Node: "a"}},
	}}, nil
}

func TestPublishedPorts(t *testing.T) {
	const local = " (reachable only from node a itself)\n"
	for port, want := range map[api.Port]string{
		{Target: 80, Published: 81, Protocol: "tcp", Mode: "ingress"}:                      "http://192.0.2.1:81 (node a)\n",
		{Target: 5432, Published: 81, Protocol: "tcp", Mode: "ingress"}:                    "192.0.2.1:81 (node a)\n",
		{Target: 80, Published: 81, Protocol: "tcp", Mode: "ingress", HostIP: "127.0.0.1"}: "http://127.0.0.1:81" + local,
		{Target: 80, Published: 81, Protocol: "tcp", Mode: "ingress", HostIP: "::1"}:       "http://[::1]:81" + local,
		{Target: 443, Published: 90, Protocol: "tcp", Mode: "host"}:                        "https://[2001:db8::2]:90 (node b)\n",
		{Target: 80, Published: 82, Protocol: "tcp", Mode: "ingress"}:                      "", // closed
		{Target: 80, Published: 83, Protocol: "tcp", Mode: "ingress"}:                      "", // held by another job
		{Target: 53, Published: 53, Protocol: "udp", Mode: "host"}:                         "",
	} {
		var said strings.Builder
		write := Write{Jobs: []api.Job{{Name: "web", Ports: []api.Port{port}}}, Report: output.ReportTo(&said)}
		write.publishedPorts(t.Context(), publisher{})
		if got := strings.TrimPrefix(said.String(), "web is published at "); got != want {
			t.Errorf("%v: got %q, want %q", port, got, want)
		}
	}
}

func TestDescribeUnusedPort(t *testing.T) {
	const fact = "web is not listening on port 80, the target of published port 8081"
	web := api.Port{Target: 80, Published: 8081, Protocol: "tcp", Mode: "ingress"}
	secure := api.Port{Target: 443, Published: 8443, Protocol: "tcp", Mode: "host"}
	for name, c := range map[string]struct {
		ports []api.Port
		tasks []api.ServiceTask
		want  string
	}{
		"listens":        {[]api.Port{web}, []api.ServiceTask{{}, {Ports: []int{80}}}, ""},
		"one of two":     {[]api.Port{web, secure}, []api.ServiceTask{{Ports: []int{443}}}, ""},
		"other ports":    {[]api.Port{web}, []api.ServiceTask{{Ports: []int{81, 82}}, {Ports: []int{81}}}, fact + " (open ports: 81, 82)"},
		"no port":        {[]api.Port{web}, []api.ServiceTask{{}}, ""},
		"scaled to zero": {[]api.Port{web}, nil, ""},
		"UDP":            {[]api.Port{{Target: 53, Published: 53, Protocol: "udp"}}, []api.ServiceTask{{}}, ""},
	} {
		job := api.Job{Name: "web", Driver: "docker", Ports: c.ports}
		if got := describeUnusedPort(job, api.NamedService{Tasks: c.tasks}); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

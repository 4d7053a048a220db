package clitest_test

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// troubled is the example cluster with long sentences in its alerts, services and volumes.
type troubled struct{ *clitest.Fake }

const longReason = "web.2 cannot start on any of the four nodes, because its port is in use on all of them; " +
	"to list them: orch ps -f node=vps1"

func newTroubled() troubled {
	f := clitest.ExampleCluster()
	f.ServiceList = []api.NamedService{{Name: "web", Job: "web", Reason: longReason}}
	f.VolumeList = []api.VolumeCopy{{Name: "data", NodeName: "vps1", Jobs: []string{"web"}, Reason: longReason}}
	return troubled{f}
}

func (troubled) Alerts(context.Context) ([]api.Alert, error) {
	return []api.Alert{{About: "job web", Since: clitest.Base, Message: longReason, Command: "orch explain web"}}, nil
}

func (troubled) DismissAlerts(context.Context, api.Dismissal) ([]api.Alert, error) { return nil, nil }

var escapes = regexp.MustCompile("\x1b\\[[0-9?]*[a-zA-Z]")

// inTerminal runs a command line in a terminal of that width, and returns what it prints, without escape sequences.
func inTerminal(width int, line string) string {
	got := clitest.Call(newTroubled(), clitest.Setup{Args: strings.Fields(line), Terminal: true, Width: width})
	return escapes.ReplaceAllString(got.Transcript(), "")
}

func wantFit(t *testing.T, width int, text string) {
	t.Helper()
	for line := range strings.SplitSeq(text, "\n") {
		if got := output.TextWidth(line); got > width {
			t.Errorf("got %d columns, want at most %d: %s", got, width, line)
		}
	}
}

func TestTablesFitTheTerminal(t *testing.T) {
	for _, line := range []string{"nodes", "ps", "ps -o wide", "jobs", "services", "history web", "stats --no-stream", "volume ls",
		"scenario list"} {
		for _, width := range []int{60, 80, 120} {
			wantFit(t, width, inTerminal(width, line))
		}
	}
}

func TestCommandsIn80Columns(t *testing.T) {
	var got strings.Builder
	for _, line := range []string{"nodes", "ps", "ps -o wide", "jobs", "status", "services", "explain web", "explain web.1",
		"history web", "stats --no-stream", "volume ls"} {
		got.WriteString(inTerminal(80, line))
	}
	clitest.CheckGolden(t, "80-columns", got.String())
}

func TestPsAndNodesFit80Columns(t *testing.T) {
	port := func(n int) api.Port { return api.Port{Target: n, Published: n, Protocol: "tcp", Mode: "ingress"} }
	for _, tt := range []struct {
		task, node, health string
		ports              []api.Port
		want               string
	}{
		{"web.0", "vps1", "", []api.Port{port(80)}, "*:80->80/tcp"},
		{"shop-postgres.0", "hetzner-fsn1-02", "healthy", []api.Port{port(5432)}, "*:5432->5432/tcp"},
		{"shop-caddy.0", "prod-worker-01", "healthy", []api.Port{port(80), port(443)}, "*:443->443/tcp"},
		{"monitoring-grafana.0", "ip-172-31-20-114", "healthy", []api.Port{port(3000)}, "*:3000->3000/tcp"},
		{"customer-portal-frontend.0", "n2", "", []api.Port{port(18080), port(18443), port(19000)}, "*:19000->19000/tcp"},
		{"customer-portal-staging-background-worker.0", "prod-worker-01", "healthy", []api.Port{port(15432)}, "*:15432->15432/tcp"},
	} {
		t.Run(tt.task, func(t *testing.T) {
			task := clitest.Task(0, api.Running, tt.node)
			task.ID, task.Health, task.Ports, task.Reason = tt.task, tt.health, tt.ports, longReason
			f := clitest.ExampleCluster()
			f.TasksAt = clitest.Steps([]api.Task{task})
			f.NodeList[0].Name = tt.node

			for command, want := range map[string]string{"ps": tt.want, "nodes": tt.node} {
				got := clitest.Call(f, clitest.Setup{Args: []string{command}, Terminal: true, Width: 80})
				if !strings.Contains(got.Out, want) {
					t.Errorf("%s: got\n%swant %q", command, got.Out, want)
				}
				wantFit(t, 80, escapes.ReplaceAllString(got.Out, ""))
			}
		})
	}
}

func TestPsNeverHidesPorts(t *testing.T) {
	for _, width := range []int{20, 40, 60} {
		if got, want := inTerminal(width, "ps"), "80->80/tcp"; !strings.Contains(got, want) {
			t.Errorf("in %d columns, got\n%swant %q", width, got, want)
		}
	}
}

func TestOutputForProgramsIsNotFitted(t *testing.T) {
	for _, flags := range []string{"-q", "-o json", "-o ndjson", "-o csv", "--format {{.ID}}:{{.Reason}}"} {
		if got, want := inTerminal(20, "ps "+flags), inTerminal(0, "ps "+flags); got != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
	}

	s := clitest.Setup{Args: []string{"ps", "--format", `table {{.ID}}\t{{.Reason}}`}, Terminal: true, Width: 20}
	clitest.Call(newTroubled(), s).WantOut(t, clitest.Orch(newTroubled(), s.Args...).Out)
}

func TestMessagesAreLeftToTheTerminal(t *testing.T) {
	f := clitest.NewCluster(nil)
	f.Err = api.Errorf(api.JobNotFound, "no such job").WithHint("to list all the jobs of this cluster, run: orch jobs")
	got := clitest.Call(f, clitest.Setup{Args: []string{"--api", "n1:7300", "jobs"}, Terminal: true, Width: 60})
	got.WantErr(t, "error: cannot list jobs: no such job\nhint: to list all the jobs of this cluster, run: orch --api n1:7300 jobs\n")
}

func TestProgressFitsTheTerminal(t *testing.T) {
	var tasks []api.Task
	for i := range 3 {
		tasks = append(tasks, clitest.Task(i, api.Running, "a-long-node-name"))
	}
	f := clitest.NewCluster(clitest.Steps(tasks))
	got := clitest.InTime(t, f, clitest.Setup{Args: strings.Fields("run --name web -n 3 nginx"), Terminal: true, Width: 40})
	got.Want(t, 0, "  web.2  running on a-long-node-name")
	wantFit(t, 40, escapes.ReplaceAllString(got.Err, ""))
}

func TestWatchFitsTheTerminal(t *testing.T) {
	s := clitest.Setup{Args: []string{"ps", "-w"}, Terminal: true, Width: 80, Interrupt: time.Second / 2}
	got := escapes.ReplaceAllString(clitest.InTime(t, newTroubled(), s).Out, "")
	if want := "(-o wide shows "; !strings.Contains(got, want) {
		t.Errorf("got\n%swant %q", got, want)
	}
	wantFit(t, 80, got)
}

func TestWaitExplainsAtOnceAndKeepsItsExitCode(t *testing.T) {
	c := newTroubled()
	c.JobList[1].Status = &api.Status{State: api.JobFailed, Reason: "no node has the image"}
	got := clitest.InTime(t, c, clitest.Setup{Args: []string{"wait", "web"}, Terminal: true})
	got.Want(t, 5, "web: failed: no node has the image", "Still waiting").WantTook(t, 10*time.Minute, 11*time.Minute)
}

func TestWarningOfDuplicateNodeNames(t *testing.T) {
	const warning = "warning: 2 nodes are named vps1 (8Qm3vT4k, Hc81LmPq), so their tasks and messages are hard to tell apart. " +
		"To rename a node, restart its agent with --name NAME"
	for _, tt := range []struct {
		name   string
		change func(*api.Node)
		want   bool
	}{
		{"both are members", func(*api.Node) {}, true},
		{"the names differ", func(n *api.Node) { n.Name = "vps9" }, false},
		{"one is not connected", func(n *api.Node) { n.Reachable = false }, false},
		{"one is silent", func(n *api.Node) { n.Silent = true }, false},
		{"one is restarting", func(n *api.Node) { n.Status = api.NodeRestarting }, false},
		{"one has failed", func(n *api.Node) { n.Status = api.NodeFailed }, false},
		{"one has left", func(n *api.Node) { n.Status = api.NodeLeft }, false},
	} {
		c := newTroubled()
		first, second := &c.NodeList[0], &c.NodeList[3]
		second.Name, first.Reachable, second.Reachable = first.Name, true, true
		tt.change(second)

		for _, command := range []string{"nodes", "status"} {
			got := clitest.Call(c, clitest.Setup{Args: []string{command}, Terminal: true})
			if strings.Contains(got.Err, warning) != tt.want {
				t.Errorf("%s: got\n%swant the warning: %t", tt.name, got.Transcript(), tt.want)
			}

			const ambiguous = "the name vps1 stands for both the unreachable node Hc81LmPq and the live node 8Qm3vT4k"
			if want := second.Status == api.NodeFailed; strings.Contains(got.Err, ambiguous) != want {
				t.Errorf("%s: got\n%swant a warning of the unreachable node: %t", tt.name, got.Transcript(), want)
			}
		}
	}
}

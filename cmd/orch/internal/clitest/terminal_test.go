package clitest_test

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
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

func TestCommandsFitTheTerminal(t *testing.T) {
	var at80 strings.Builder
	for _, line := range []string{"nodes", "ps", "ps -o wide", "jobs", "status", "services", "explain web", "explain web.1",
		"history web", "stats --no-stream", "volume ls"} {
		for _, width := range []int{60, 80, 120} {
			wantFit(t, width, inTerminal(width, line))
		}
		at80.WriteString(inTerminal(80, line))
	}
	clitest.CheckGolden(t, "80-columns", at80.String())

	wantFit(t, 60, inTerminal(60, "scenario list"))
	wantFit(t, 80, inTerminal(80, "scenario list"))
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

func TestHintsAreWrappedWithTheirFlags(t *testing.T) {
	f := clitest.NewCluster(nil)
	f.Err = api.Errorf(api.JobNotFound, "no such job").WithHint("to list all the jobs of this cluster, run: orch jobs")
	got := clitest.Call(f, clitest.Setup{Args: []string{"--api", "n1:7300", "jobs"}, Terminal: true, Width: 60})
	got.WantErr(t, "error: cannot list jobs: no such job\nhint: to list all the jobs of this cluster, run:\n  orch --api n1:7300 jobs\n")
}

func TestNoCommandIsBrokenByWrapping(t *testing.T) {
	help := clitest.Orch(newTroubled(), "--help").Out
	for _, name := range commands.Names() {
		first, _, _ := strings.Cut(name, " ")
		isListed := strings.Contains(help, "\n  "+first+" ")
		if got := output.Wrap("See: orch "+name+" web", 10); len(got) != 2 && isListed {
			t.Errorf("got %q, want the command on one line: add it to subcommands in package output", got)
		}
	}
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

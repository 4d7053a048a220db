package job_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

func TestRun(t *testing.T) {
	pending, refused := clitest.Task(0, api.Pending, ""), clitest.Because(clitest.Task(0, api.Pending, ""),
		"needs 64GiB; the best is home with 28GiB free of 31.2GiB (never fits on any node here)")
	starting, running := clitest.Task(0, api.Starting, "home"), clitest.Task(0, api.Running, "home")
	crashed := clitest.Because(clitest.Task(0, api.Failed, "home"), "exit code 1")
	unstarted := clitest.Because(clitest.Task(0, api.Failed, "home"), "no such command")
	unstarted.StartedAt = nil
	again := clitest.Because(clitest.Task(0, api.Pending, ""), "attempt @1 failed: exit code 1")
	again.Failures = 1
	done := clitest.Task(0, api.Complete, "home")
	bounced := running
	bounced.Restarts = 1
	one := func(ts ...api.Task) []api.Task { return ts }
	three := one(running, clitest.Task(1, api.Running, "vps1"), clitest.Task(2, api.Running, "vps2"))
	mixed := one(running, clitest.Because(clitest.Task(1, api.Pending, ""), "no room"), clitest.Because(clitest.Task(2, api.Pending, ""), "no room"))

	for name, c := range map[string]struct {
		line  string
		polls [][]api.Task
		disks int
		took  [2]time.Duration
	}{
		"run-success": {"run --name web nginx:1.27", [][]api.Task{nil, one(pending), one(starting), one(starting), one(running)},
			3, [2]time.Duration{time.Second, 3 * time.Second}},
		"run-three": {"run --name web -n 3 -m 256m --stable 0 nginx:1.27", [][]api.Task{three}, 3, [2]time.Duration{0, time.Second}},
		"run-pending": {"run --name web -m 64g nginx", [][]api.Task{nil, one(pending), one(refused)},
			3, [2]time.Duration{0, time.Second}},
		"run-partly": {"run --name web -n 3 nginx", [][]api.Task{mixed}, 3, [2]time.Duration{0, time.Second}},
		"run-failed": {"run --name web nginx", [][]api.Task{one(starting), one(crashed)}, 3, [2]time.Duration{0, time.Second}},
		"run-again":  {"run --name web nginx", [][]api.Task{one(again)}, 3, [2]time.Duration{0, time.Second}},
		"run-wait": {"run --name web --wait --stable 0 nginx",
			[][]api.Task{one(refused), one(refused), one(refused), one(refused), one(running)}, 3, [2]time.Duration{0, 2 * time.Second}},
		"run-timeout": {"run --name web --timeout 5s nginx", [][]api.Task{one(starting)}, 3,
			[2]time.Duration{5 * time.Second, 6 * time.Second}},
		"run-unstable": {"run --name web --stable 3s nginx", [][]api.Task{one(running), one(running), one(running), one(bounced)},
			3, [2]time.Duration{3450 * time.Millisecond, 4 * time.Second}},
		"run-batch": {"run --name web --type batch nginx", [][]api.Task{one(starting), one(running), one(running), one(done)},
			3, [2]time.Duration{0, time.Second}},
		"run-batch-fail": {"run --name web --type batch -n 2 nginx",
			[][]api.Task{one(unstarted, clitest.Task(1, api.Running, "vps1")), one(unstarted, clitest.Task(1, api.Complete, "vps1"))},
			3, [2]time.Duration{0, time.Second}},
		"run-not-safe": {"run --name web --stable 0 nginx", [][]api.Task{one(running)}, 1, [2]time.Duration{0, time.Second}},
		"run-detach":   {"run -d --name web nginx", nil, 3, [2]time.Duration{0, 0}},
		"run-json":     {"run -o json --stable 0 --name web nginx", [][]api.Task{one(running)}, 3, [2]time.Duration{0, time.Second}},
	} {
		t.Run(name, func(t *testing.T) {
			f := clitest.NewCluster(clitest.Steps(c.polls...))
			f.Disks = c.disks
			got := clitest.Waited(t, f, c.line).WantTook(t, c.took[0], c.took[1])
			clitest.CheckGolden(t, name, got.Transcript())
		})
	}
}

// TestRunWarnsOfPorts has a node on which another program uses the port.
func TestRunWarnsOfPorts(t *testing.T) {
	f := clitest.NewCluster(clitest.Steps([]api.Task{clitest.Task(0, api.Running, "n1")}))
	f.ServiceList = []api.NamedService{
		{Job: "web", Tasks: []api.ServiceTask{{Ready: true}}, Fault: "port 80 of this node cannot be opened"},
		{Job: "other", Tasks: []api.ServiceTask{{Ready: true}}, Fault: "port 81 of this node cannot be opened"},
	}
	const want = "warning: web is running, but port 80 of this node cannot be opened\n"
	for flag, warns := range map[string]bool{"--ingress": true, "-p": false} {
		got := clitest.InTime(t, f, clitest.Setup{Args: []string{"run", "--name", "web", flag, "80:80", "nginx"}})
		if got.Code != 0 || strings.Contains(got.Err, want) != warns || strings.Contains(got.Err, "port 81") {
			t.Errorf("%s: got %s, want the warning: %v", flag, got.Text(), warns)
		}
		f.JobList = nil
	}
}

func TestRunIsRefused(t *testing.T) {
	taken := api.NewJob()
	taken.Name, taken.Generation, taken.CreatedAt = "web", 3, clitest.Base.Add(-2*time.Hour)
	for name, f := range map[string]*clitest.Fake{
		"run-exists":      {JobList: []api.Job{taken}},
		"run-unreachable": {Err: clitest.Unreachable()},
		"run-not-ready":   {Err: &api.Error{Code: api.NotReady, Detail: "the node is starting", RetryAfter: 3 * time.Second}},
		"run-token":       {Err: api.Errorf(api.Unauthorized, "this API needs a token")},
		"run-unknown":     {Err: fmt.Errorf("127.0.0.1:7070: %w (broken pipe)", rest.ErrOutcomeUnknown)},
		"run-invalid": {Err: &api.Error{Code: api.UnknownField, Detail: "the body has fields that this version does not know",
			Fields: []api.FieldError{{Pointer: "#/pack", Detail: "is not a known field"}}, Hint: "this node runs orch 0.0.9"}},
	} {
		t.Run(name, func(t *testing.T) {
			clitest.CheckGolden(t, name, clitest.Orch(f, "run", "--name", "web", "nginx").Transcript())
		})
	}
	got := clitest.Orch(&clitest.Fake{JobList: []api.Job{taken}}, "run", "-o", "json", "--name", "web", "nginx")
	got.Want(t, exit.Refused, `#job_exists","title":"the job already exists","status":409,"detail":"the job already exists`)
}

func TestRunIsInterrupted(t *testing.T) {
	f := clitest.NewCluster(clitest.Steps([]api.Task{clitest.Task(0, api.Pulling, "home")}))
	got := clitest.InTime(t, f, clitest.Setup{Interrupt: time.Second, Args: []string{"run", "--name", "web", "nginx"}})
	got.Want(t, exit.Interrupted, "web continues in the background").WantOut(t, "")
}

func TestRunIsDrawnInPlaceOnATerminal(t *testing.T) {
	f := clitest.NewCluster(clitest.Steps([]api.Task{clitest.Task(0, api.Starting, "home")}, []api.Task{clitest.Task(0, api.Starting, "home")},
		[]api.Task{clitest.Task(0, api.Running, "home")}))
	got := clitest.InTime(t, f, clitest.Setup{Terminal: true, Args: []string{"run", "--name", "web", "--stable", "0", "nginx"}})
	want := "\x1b[?7lweb  1 task  stored on 3 nodes  placed: home 1  0/1 running: 1 starting\n  web.0  starting on home\x1b[?7h\n" +
		"\x1b[2F\x1b[J\x1b[?7lweb  1 task  stored on 3 nodes  placed: home 1  1/1 running\n  web.0  running on home\x1b[?7h\n"
	got.Want(t, exit.Done).WantOut(t, "web\n").WantErr(t, want)
	got = clitest.InTime(t, clitest.NewCluster(f.TasksAt), clitest.Setup{Terminal: true, Env: map[string]string{"TERM": "dumb"},
		Args: []string{"run", "--name", "web", "--stable", "0", "nginx"}})
	if strings.Contains(got.Err, "\x1b") {
		t.Errorf("on a dumb terminal: got %q", got.Err)
	}
}

func TestWaitingOutlastsAnAgentThatRestarts(t *testing.T) {
	running := []api.Task{clitest.Task(0, api.Running, "home")}
	start := func(until int) *clitest.Fake {
		return clitest.NewCluster(func(poll int) ([]api.Task, error) {
			if poll < until {
				return nil, clitest.Unreachable()
			}
			return running, nil
		})
	}
	got := clitest.Waited(t, start(30), "run --name web nginx")
	got.Want(t, exit.Done).WantOut(t, "web\n")
	got = clitest.Waited(t, start(1000), "run --name web nginx")
	got.Want(t, exit.Unreachable, "cannot watch web (the change was accepted)").WantTook(t, progress.Patience, 2*progress.Patience)
}

func TestRunMakesAName(t *testing.T) {
	f := clitest.NewCluster(nil)
	got := clitest.Orch(f, "run", "-d", "ghcr.io/acme/my_app.web:v2@sha256:"+strings.Repeat("a", 64))
	name := strings.TrimSpace(got.Out)
	if !strings.HasPrefix(name, "my_app-web-") || len(name) != len("my_app-web-")+4 || !api.ValidJobName(name) {
		t.Errorf("got the name %q", name)
	}
	if got := clitest.Orch(f, "run", "-d", "--driver", "process", "/bin/sleep", "1d"); !strings.HasPrefix(got.Out, "sleep-") {
		t.Errorf("got %s", got.Text())
	}
	clitest.Orch(f, "run", "-d", strings.Repeat("x", 200)).Want(t, exit.Done)
}

// Flags after the image are part of the command, as with docker, and run says so if
// they look like its own.
func TestFlagsAfterTheImage(t *testing.T) {
	for line, want := range map[string]string{
		"run -d nginx --dry-run":          "warning: --dry-run after the image is passed to the container: put the flags of orch run before nginx\n",
		"run -d nginx -n 3 --replicas=2":  "warning: -n and --replicas after the image is passed to the container: put the flags of orch run before nginx\n",
		"run -d nginx -g daemon --debug":  "",
		"run -d alpine ls -d":             "",
		"run -d -- nginx -d":              "",
		"run -d --driver process tail -f": "",
	} {
		f := clitest.NewCluster(nil)
		got := clitest.Orch(f, strings.Fields(line)...)
		if warned := strings.Contains(got.Err, "warning: "); got.Code != 0 || len(f.JobList) != 1 ||
			!strings.Contains(got.Err, want) || warned != (want != "") {
			t.Errorf("%s: got %s, want %q", line, got.Text(), want)
		}
	}
}

package job_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// TestRunAttended runs programs in front of the user. Their jobs are removed in any case.
func TestRunAttended(t *testing.T) {
	web := api.NewJob()
	web.Name, web.Image, web.Labels = "shop-web", "shop:1", map[string]string{api.LabelProject: "shop"}
	web.Ports = []api.Port{{Published: 80, Target: 80, Protocol: "tcp"}}
	web.Env, web.Replicas, web.Volumes = map[string]string{"A": "b"}, 3, []api.Volume{{Type: "volume", Source: "data", Target: "/data"},
		{Type: "volume", Source: "log", Target: "/log"}}
	web.Copies = 1
	running := clitest.Task(0, api.Running, "home")
	refused := clitest.Because(clitest.Task(0, api.Pending, ""), "needs 64GiB; the best is home with 28GiB free of 31.2GiB (never fits on any node here)")
	for _, c := range []struct {
		line string
		task api.Task
		code int
		call string // what the fake is asked for after the job was written; $ is its name
	}{
		{"run --rm --name one debian:13 sh", running, 3, "attend $, stdin false, terminal false; remove $"},
		{"run --rm -i debian:13", running, 3, "attend $, stdin true, terminal false; remove $"},
		{"run --like shop-web -e A=c -- manage.py migrate", running, 3, "attend $, stdin false, terminal false; remove $"},
		{"run --like shop-web -v old:/data/ -v more:/more true", running, 3, "attend $, stdin false, terminal false; remove $"},
		{"run --rm debian:13", refused, exit.NoExec, "remove $"},
		{"run --like shop-db", running, exit.NoExec, ""},
		{"run --rm --driver process true", running, exit.NoExec, ""},
	} {
		f := clitest.ObedientCluster("")
		f.JobList = []api.Job{web}
		var made api.Job
		f.TasksAt = func(int) ([]api.Task, error) {
			f.Mu.Lock()
			defer f.Mu.Unlock()
			made = f.JobList[len(f.JobList)-1]
			now := c.task
			now.Job, now.ID = made.Name, made.Name+".0"
			return []api.Task{now}, nil
		}
		got := clitest.Orch(f, strings.Fields(c.line)...) // in real time, since it listens to signals
		calls := strings.Join(slices.DeleteFunc(f.Calls, func(call string) bool { return strings.HasPrefix(call, "submit ") }), "; ")
		if want := strings.ReplaceAll(c.call, "$", made.Name); got.Code != c.code || calls != want {
			t.Errorf("orch %s: got %s and the calls %q, want exit code %d and %q", c.line, got.Text(), f.Calls, c.code, want)
		}
		if made.Name != "" && (!made.Attended || !made.Once() || made.Replicas != 1 || made.Validate() != nil) {
			t.Errorf("orch %s: got the job %+v, want one task that runs once and waits for a client", c.line, made)
		}
		if strings.Contains(c.line, "-e A=c") && (made.Image != "shop:1" || made.Env["A"] != "c" || len(made.Ports) > 0 ||
			len(made.Volumes) != 2 || made.Project() != "shop" || !slices.Equal(made.Command, []string{"manage.py", "migrate"})) {
			t.Errorf("orch %s: got the job %+v, want the image, variables, mounts and project of shop-web, and none of its ports",
				c.line, made)
		}
		if strings.Contains(c.line, "-v old") {
			var got []string
			for _, v := range made.Volumes {
				got = append(got, v.Source+":"+v.Target)
			}
			if want := []string{"old:/data", "more:/more", "log:/log"}; !slices.Equal(got, want) {
				t.Errorf("orch %s: got the mounts %q, want %q", c.line, got, want)
			}
		}
	}
}

package job_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// TestJobsOfAProject filters by the label for projects.
func TestJobsOfAProject(t *testing.T) {
	f := clitest.ExampleCluster()
	f.JobList[1].Labels = map[string]string{api.LabelProject: "shop"}
	clitest.Orch(f, "jobs", "-q", "-f", "project=shop").Want(t, exit.Done).WantOut(t, f.JobList[1].Name+"\n")
}

// People see the health of a task in its state, and programs in a field of its own.
func TestPsShowsHealth(t *testing.T) {
	f := clitest.ExampleCluster()
	var all []api.Task
	for i, health := range []string{"", "starting", "healthy", "unhealthy"} {
		one := clitest.Task(i, api.Running, "n1")
		one.Health = health
		if health == "unhealthy" {
			one.HealthReport = "GET :80/: 503"
		}
		all = append(all, one)
	}
	f.TasksAt = clitest.Steps(all)
	got := clitest.Orch(f, "ps")
	for i, want := range []string{"  running  ", "  running (health: starting)  ", "  running (healthy)  ", "  running (unhealthy)  "} {
		if line := strings.Split(got.Out, "\n")[i+1]; !strings.Contains(line, want) ||
			strings.HasSuffix(line, "  GET :80/: 503") != (i == 3) {
			t.Errorf("web.%d is shown as %q, want %q", i, line, want)
		}
	}
	clitest.Orch(f, "ps", "--format", "{{.State}} {{.Health}}").WantOut(t, "running \nrunning starting\nrunning healthy\nrunning unhealthy\n")
}

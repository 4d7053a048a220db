package job_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestRestartOfATask(t *testing.T) {
	cluster := func(state api.TaskState) *clitest.Fake {
		return clitest.WithJobs(clitest.Steps([]api.Task{clitest.Task(0, state, "n1")}), "web")
	}
	clitest.Waited(t, cluster(api.Running), "restart web.0").Want(t, exit.Done).WantOut(t, "web.0\n").WantErr(t, "")
	clitest.Orch(cluster(api.Running), "restart", "-d", "web.0").Want(t, exit.Done).WantOut(t, "web.0\n").WantCalls(t, "restart task web.0")
	for line, want := range map[string]struct {
		code int
		says string
	}{
		"restart web.0":         {exit.Refused, "cannot restart web.0: task web.0 is failed"},
		"restart web.7":         {exit.NotFound, "cannot restart web.7"},
		"restart":               {exit.Usage, "missing job name"},
		"restart web.0 Web":     {exit.Usage, "invalid job name"},
		"restart web.0 -o json": {exit.Usage, "run: orch inspect web.0"},
	} {
		clitest.Orch(cluster(api.Failed), strings.Fields(line)...).Want(t, want.code, want.says)
	}
}

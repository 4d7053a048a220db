package commands_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestOverHTTP(t *testing.T) {
	f := clitest.ExampleCluster()
	f.TasksAt = clitest.Steps([]api.Task{clitest.Task(0, api.Running, "vps1")})
	address := clitest.OverTheWire(t, f, "secret")
	env := map[string]string{"ORCH_API": testkit.Nobody(t) + ", " + address, "ORCH_TOKEN": "secret"}

	if got := clitest.Call(nil, clitest.Setup{Env: env, Args: []string{"nodes"}}); got.Code != 0 ||
		!strings.Contains(got.Out, "vps1 *  8Qm3vT4k  ready") || got.Err != "" {
		t.Errorf("nodes: got %s", got.Text())
	}
	for line, path := range map[string]string{
		"ps -o json":                   "/v1/tasks",
		"ps -o json web":               "/v1/tasks?job=web",
		"ps -a -o json -f state=lost":  "/v1/tasks?all=true&state=lost",
		"jobs -o json":                 "/v1/jobs",
		"nodes -o json":                "/v1/nodes",
		"explain -o json web.1":        "/v1/tasks/web.1/auction",
		"scale -d -o json web=5":       "/v1/jobs/web",
		"run -d --name big -o json x":  "/v1/jobs/big",
		"jobs -o json -f type=service": "",
	} {
		got := clitest.Call(nil, clitest.Setup{Env: env, Args: strings.Fields(line)})
		if got.Code != 0 {
			t.Errorf("%s: got %s", line, got.Text())
			continue
		}
		if path == "" {
			continue
		}
		want, err := f.Raw(t.Context(), path)
		if err != nil || got.Out != string(want) {
			t.Errorf("%s: got\n%s\nwant\n%s (%v)", line, got.Out, want, err)
		}
	}
	if got := clitest.Call(nil, clitest.Setup{Env: env, Args: strings.Fields("jobs -o json -f type=batch")}); !strings.HasPrefix(got.Out,
		`[{"name":"nightly"`) || strings.Contains(got.Out, `"web"`) {
		t.Errorf("filtered: got %s", got.Text())
	}
	clitest.Call(nil, clitest.Setup{Env: env, Args: strings.Fields("run --name web --stable 0 nginx")}).Want(t, exit.Refused,
		"the job already exists (version 4")
	got := clitest.Call(nil, clitest.Setup{Env: env, Args: strings.Fields("ps nosuch")})
	got.Want(t, exit.NotFound, "error: cannot list tasks: there is no job nosuch\nhint: to list jobs, run: orch jobs")
	env["ORCH_TOKEN"] = "wrong"
	clitest.Call(nil, clitest.Setup{Env: env, Args: []string{"jobs"}}).Want(t, exit.Forbidden)
	clitest.Call(nil, clitest.Setup{Env: env, Args: []string{"--api", testkit.Nobody(t), "jobs"}}).Want(t, exit.Unreachable,
		"hint: is the agent running?")
}

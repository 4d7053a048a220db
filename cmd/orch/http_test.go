package main

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// overTheWire serves f over HTTP, and returns the address.
func overTheWire(t *testing.T, f *fake, token string) string {
	t.Helper()
	s := httptest.NewServer(f.server(token))
	t.Cleanup(s.Close)
	return strings.TrimPrefix(s.URL, "http://")
}

func TestOverHTTP(t *testing.T) {
	f := exampleCluster()
	f.tasks = steps([]api.Task{task(0, api.Running, "vps1")})
	address := overTheWire(t, f, "secret")
	env := map[string]string{"ORCH_API": testkit.Nobody(t) + ", " + address, "ORCH_TOKEN": "secret"}

	if got := call(nil, setup{env: env, args: []string{"nodes"}}); got.code != 0 ||
		!strings.Contains(got.out, "vps1 *  8Qm3vT4k  ready") || got.err != "" {
		t.Errorf("nodes: got %s", got.text())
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
		got := call(nil, setup{env: env, args: strings.Fields(line)})
		if got.code != 0 {
			t.Errorf("%s: got %s", line, got.text())
			continue
		}
		if path == "" {
			continue
		}
		want, err := f.Raw(t.Context(), path)
		if err != nil || got.out != string(want) {
			t.Errorf("%s: got\n%s\nwant\n%s (%v)", line, got.out, want, err)
		}
	}
	if got := call(nil, setup{env: env, args: strings.Fields("jobs -o json -f type=batch")}); !strings.HasPrefix(got.out,
		`[{"name":"nightly"`) || strings.Contains(got.out, `"web"`) {
		t.Errorf("filtered: got %s", got.text())
	}
	call(nil, setup{env: env, args: strings.Fields("run --name web --stable 0 nginx")}).want(t, exit.Refused,
		"the name is taken (version 4")
	got := call(nil, setup{env: env, args: strings.Fields("ps nosuch")})
	got.want(t, exit.NotFound, "error: cannot list tasks: there is no job nosuch\nhint: orch jobs")
	env["ORCH_TOKEN"] = "wrong"
	call(nil, setup{env: env, args: []string{"jobs"}}).want(t, exit.Forbidden)
	call(nil, setup{env: env, args: []string{"--api", testkit.Nobody(t), "jobs"}}).want(t, exit.Unreachable,
		"hint: is a node running there?")
}

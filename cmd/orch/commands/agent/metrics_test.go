package agent_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// startAgent runs a node in this process until the test ends, and returns the address of
// its API.
func startAgent(t *testing.T, more ...string) string {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	out, done := &banner{api: make(chan string, 1)}, make(chan int, 1)
	env := clitest.NewEnv(nil)
	env.Stdout, env.Stderr, env.Now = out, t.Output(), time.Now
	args := append([]string{"start", "--name", "n1", "--data-dir", t.TempDir(), "--drivers", "process",
		"--profile", "fast", "--bind", "127.0.0.1",
		"--advertise", "127.0.0.1", "--gossip-port", "0", "--peer-port", "0", "--api", "127.0.0.1:0"}, more...)
	go func() { done <- commands.Execute(ctx, env, args) }()
	t.Cleanup(func() {
		cancel()
		<-done
	})
	select {
	case at := <-out.api:
		return at
	case code := <-done:
		done <- code
		t.Fatalf("the agent ended with %d", code)
	case <-time.After(20 * time.Second):
		t.Fatal("the agent does not start")
	}
	return ""
}

// A banner finds the address of the API in the output of an agent.
type banner struct {
	text strings.Builder
	api  chan string
}

var apiAt = regexp.MustCompile(`api (http://\S+)`)

func (b *banner) Write(p []byte) (int, error) {
	b.text.Write(p)
	if m := apiAt.FindStringSubmatch(string(p)); m != nil {
		b.api <- m[1]
	}
	return len(p), nil
}

const metricsTable = "../../../../api/rest/METRICS.md"

// refuseConnection connects to a port that leads to a service without tasks.
func refuseConnection(t *testing.T, at string) {
	t.Helper()
	port := strconv.Itoa(testkit.FreePort(t))
	job := `{"name":"site","image":"site:1","ports":[{"mode":"ingress","published":` + port + `,"target":80}]}`
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for late := time.After(20 * time.Second); ; {
		res, err := http.Post(at+"/v1/jobs", "application/json", strings.NewReader(job)) // the node may be starting
		testkit.Must(t, err)
		res.Body.Close()
		if conn, err := net.Dial("tcp", "127.0.0.1:"+port); err == nil {
			_, _ = io.Copy(io.Discard, conn) // until it is reset
			conn.Close()
			return
		}
		select {
		case <-tick.C:
		case <-late:
			t.Fatalf("port %s is not open; the last answer to the job was %s", port, res.Status)
		}
	}
}

// TestMetricsAreDocumented compares the metrics of a node with their documentation.
func TestMetricsAreDocumented(t *testing.T) {
	at := startAgent(t)
	clitest.Fetch(t, at+"/v1/nowhere")
	clitest.Fetch(t, at+"/healthz")
	refuseConnection(t, at)
	status, text := clitest.Fetch(t, at+"/metrics")
	if status != http.StatusOK {
		t.Fatalf("GET /metrics: %d %s", status, text)
	}
	for _, line := range []string{
		`orch_api_requests_total{code="404",method="GET",route="none"} 1`,
		`orch_api_requests_total{code="200",method="GET",route="/healthz"} 1`,
		`orch_nodes_alive 1`, `orch_tasks{state="running"} 0`, `orch_task_starts_total{driver="process"} 0`,
		`orch_awards_total{result="no_room"} 0`,
	} {
		if !strings.Contains(text, "\n"+line+"\n") {
			t.Errorf("there is no %s", line)
		}
	}
	for _, family := range []string{"go_goroutines ", "process_resident_memory_bytes ", "orch_build_info{"} {
		if !strings.Contains(text, "\n"+family) {
			t.Errorf("there is no %s", family)
		}
	}
	// More than one if a reset came before the end of the dial.
	refused := regexp.MustCompile(`orch_service_refusals_total{job="site"} [1-9]`)
	if !refused.MatchString(text) {
		t.Error("the refused connection is not counted")
	}
	const rest = "\n## Through any node\n" // the tests of peer/monitor/metrics make the page from here on
	_, others, _ := strings.Cut(testkit.Read(t, metricsTable), rest)
	if got := tableOfMetrics(text) + rest + others; got != testkit.Golden(t, metricsTable, got) {
		t.Errorf("%s is not what a node exports: UPDATE_GOLDEN=1 go test -run TestMetricsAreDocumented ./cmd/orch\n%s", metricsTable, got)
	}
}

var label = regexp.MustCompile(`([a-z]+)="`)

// tableOfMetrics makes the documentation: a row for each metric of orch.
func tableOfMetrics(text string) string {
	type family struct{ help, kind, labels string }
	all := map[string]*family{}
	for line := range strings.Lines(text) {
		f := strings.SplitN(strings.TrimSpace(line), " ", 4)
		switch {
		case len(f) == 4 && f[1] == "HELP" && strings.HasPrefix(f[2], "orch_"):
			all[f[2]] = &family{help: f[3]}
		case len(f) == 4 && f[1] == "TYPE" && all[f[2]] != nil:
			all[f[2]].kind = f[3]
		case f[0] != "#":
			name, labels, _ := strings.Cut(line, "{")
			for _, suffix := range []string{"_bucket", "_sum", "_count"} {
				if all[name] == nil {
					name = strings.TrimSuffix(name, suffix)
				}
			}
			if m := all[name]; m != nil && m.labels == "" {
				var names []string
				for _, l := range label.FindAllStringSubmatch(labels, -1) {
					if l[1] != "le" {
						names = append(names, l[1])
					}
				}
				m.labels = strings.Join(names, ", ")
			}
		}
	}
	var rows []string
	for name, m := range all {
		rows = append(rows, fmt.Sprintf("| `%s` | %s | %s | %s |\n", name, m.kind, m.labels, m.help))
	}
	slices.Sort(rows)
	return "# Metrics\n\n" +
		"`GET /metrics` returns a node's metrics in the Prometheus text format. At the default API address, it needs no token. It also\n" +
		"includes the standard Go metrics (`go_*`, `process_*`). Counters start at 0 when the agent starts.\n\n" +
		"| name | type | labels | meaning |\n|---|---|---|---|\n" + strings.Join(rows, "")
}

func TestProfiles(t *testing.T) {
	at := startAgent(t, "--pprof")
	if status, text := clitest.Fetch(t, at+"/debug/pprof/goroutine?debug=1"); status != 200 || !strings.Contains(text, "goroutine profile") {
		t.Errorf("with --pprof: %d %.200s", status, text)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, at+"/debug/pprof/", nil)
	testkit.Must(t, err)
	req.Host = "evil.example"
	res, err := http.DefaultClient.Do(req)
	testkit.Must(t, err)
	res.Body.Close()
	if res.StatusCode != http.StatusMisdirectedRequest {
		t.Errorf("from a foreign host: %d", res.StatusCode)
	}
	if status, _ := clitest.Fetch(t, startAgent(t)+"/debug/pprof/"); status != http.StatusNotFound {
		t.Errorf("without --pprof: %d", status)
	}
	got := clitest.Call(nil, clitest.Setup{Args: []string{"start", "--pprof", "--api", "0.0.0.0:7070", "--data-dir", t.TempDir()}})
	got.Want(t, exit.Usage, "--pprof")
}

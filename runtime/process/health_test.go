package process_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
	"github.com/exitae337/orchestergo/runtime/process"
)

// awaitHealth has d check its tasks until one has that health.
func awaitHealth(t *testing.T, d *process.Driver, id string, want runtime.Health) (c runtime.Container) {
	t.Helper()
	defer drivertest.Watch(t, d).End()
	testkit.Await(t, id+" is "+string(want), func() bool { c = find(t, d, id); return c.Health == want })
	return c
}

// TestHealth checks tasks in each way, also by the next agent.
func TestHealth(t *testing.T) {
	l := testkit.Listen(t)
	_, port, _ := strings.Cut(l.Addr().String(), ":")
	line := func(text string) api.Healthcheck { return api.Healthcheck{Test: []string{"CMD-SHELL", text}} }
	for name, tt := range map[string]struct {
		check  api.Healthcheck
		want   runtime.Health
		report string
	}{
		"none":        {api.Healthcheck{}, "", ""},
		"disabled":    {api.Healthcheck{Disable: true}, "", ""},
		"environment": {line(`test "$COLOUR" = blue && test -e made-by-task`), runtime.Healthy, ""},
		"program":     {api.Healthcheck{Test: []string{"CMD", "test", "-e", "made-by-task"}}, runtime.Healthy, ""},
		"says":        {line("echo not; echo ready >&2; exit 3"), runtime.Unhealthy, "not ready"},
		"silent":      {line("exit 3"), runtime.Unhealthy, "the check exited with code 3"},
		"missing": {
			api.Healthcheck{Test: []string{"CMD", "no-such-program"}}, runtime.Unhealthy,
			`cannot run "no-such-program": no such file or directory in PATH`,
		},
		"tcp":  {api.Healthcheck{TCP: ":" + port}, runtime.Healthy, ""},
		"http": {api.Healthcheck{HTTP: ":1/ready"}, runtime.Unhealthy, "GET :1/ready: connection refused"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			d, s := open(t, dir), spec(name, "sh", "-c", "touch made-by-task; exec sleep 1000")
			s.Env, s.Check = map[string]string{"COLOUR": "blue"}, tt.check
			s.Check.Interval = api.Duration(20 * time.Millisecond)
			if tt.want == "" {
				s.Check.Interval = 0
			}
			c := start(t, d, s)
			if c.Health != "" != (tt.want != "") {
				t.Errorf("at first, its health is %q", c.Health)
			}
			for range 2 {
				if c := awaitHealth(t, d, c.ID, tt.want); !strings.HasPrefix(c.HealthReport, tt.report) ||
					tt.report == "" && c.HealthReport != "" {
					t.Errorf("the report is %q, want %q", c.HealthReport, tt.report)
				}
				d = open(t, dir)
			}
		})
	}
}

// A check that takes too long ends with all that it has started, and one that is under way does not
// hold up the end of its task.
func TestLateChecksEnd(t *testing.T) {
	d, s := open(t, t.TempDir()), spec("web", "sleep", "1000")
	pids := filepath.Join(t.TempDir(), "pids")
	s.Check = api.Healthcheck{
		Test: []string{"CMD-SHELL", fmt.Sprintf("sleep 1000 & echo $! >>%s; wait", pids)}, Interval: api.Duration(20 * time.Millisecond),
		Timeout: api.Duration(300 * time.Millisecond), Retries: 1,
	}
	c := awaitHealth(t, d, start(t, d, s).ID, runtime.Unhealthy)
	if c.HealthReport != "no answer within 300ms" {
		t.Errorf("the report is %q", c.HealthReport)
	}
	drivertest.Watch(t, d)
	started := func() []string { b, _ := os.ReadFile(pids); return strings.Fields(string(b)) }
	before := len(started())
	testkit.Await(t, "another check begins", func() bool { find(t, d, c.ID); return len(started()) > before })
	begun := time.Now()
	testkit.Must(t, d.Stop(t.Context(), c.ID, time.Hour))
	if took := time.Since(begun); took > soon {
		t.Errorf("its end took %s", took)
	}
	for _, pid := range started() {
		testkit.Await(t, "process "+pid+" of a check ends", func() bool {
			b, err := os.ReadFile("/proc/" + pid + "/stat")
			return err != nil || strings.Contains(string(b), ") Z ")
		})
	}
}

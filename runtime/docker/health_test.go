package docker_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
)

// awaitHealth lists the containers each time that the driver says that something has changed, until
// the container has that health.
func awaitHealth(t *testing.T, d runtime.Driver, id string, want runtime.Health) (c runtime.Container) {
	t.Helper()
	w := drivertest.Watch(t, d)
	defer w.End()
	w.Next("checks begin")
	w.Await(fmt.Sprintf("the health is %q", want), func() bool { c, _ = drivertest.Find(t, d, id); return c.Health == want })
	return c
}

// awaitReport lists the containers until the last check of the container says want. The first checks
// can fail for another reason: the program does not listen yet.
func awaitReport(t *testing.T, d runtime.Driver, id, want string) {
	t.Helper()
	defer drivertest.Watch(t, d).End() // no checks are made without it
	testkit.Await(t, fmt.Sprintf("the report is %q", want), func() bool {
		c, _ := drivertest.Find(t, d, id)
		return c.HealthReport == want
	})
}

// ready passes once the task has made the file /ready.
var ready = api.Healthcheck{Test: []string{"CMD", "/tiny", "cat", "/ready"}, Interval: api.Duration(50 * time.Millisecond), Retries: 2}

// TestHealthByNode has the node make the checks, and the next agent after it.
func TestHealthByNode(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	port := testkit.FreePort(t)
	often := api.Duration(50 * time.Millisecond)
	for name, tt := range map[string]struct {
		check  api.Healthcheck
		host   bool // it uses the node's network
		want   runtime.Health
		report string
	}{
		"good":   {api.Healthcheck{HTTP: ":8080/204"}, false, runtime.Healthy, ""},
		"bad":    {api.Healthcheck{HTTP: ":8080/503"}, false, runtime.Unhealthy, "GET :8080/503: 503 (Host: localhost:8080)"},
		"open":   {api.Healthcheck{TCP: ":8080"}, false, runtime.Healthy, ""},
		"closed": {api.Healthcheck{TCP: ":8081"}, false, runtime.Unhealthy, "cannot connect to :8081: connection refused"},
		"host":   {api.Healthcheck{HTTP: fmt.Sprintf(":%d/200", port)}, true, runtime.Healthy, ""},
	} {
		t.Run(name, func(t *testing.T) {
			spec := r.spec(name, "serve", "8080")
			if tt.host {
				spec.Command[1], spec.Access.HostNamespaces = strconv.Itoa(port), []string{"network"}
			}
			spec.Check = tt.check
			spec.Check.Interval = often
			d := newDriver(t, docker.Config{Cluster: r.cluster, Node: node, Key: key, Allow: []string{api.AllowHostNamespaces}})
			c, err := d.Start(t.Context(), spec, nil)
			if err != nil || c.Health != runtime.HealthStarting {
				t.Fatalf("Start: %+v, %v, want that its health is starting", c, err)
			}
			for range 2 { // the second agent knows nothing of the first one
				awaitHealth(t, d, c.ID, tt.want)
				awaitReport(t, d, c.ID, tt.report)
				d = r.open(t, node)
			}
		})
	}
}

// A task on an engine whose networks this machine does not see is not called unhealthy.
func TestHealthOutOfReach(t *testing.T) {
	t.Parallel()
	r, _ := secondRig(t, dockertest.SecondConfig{Machine: "m1"})
	spec := r.spec("web", "serve", "8080")
	spec.Check = api.Healthcheck{HTTP: ":8080/200", Interval: ready.Interval, Retries: 1}
	const want = "the health check cannot run: this node cannot reach the networks of its docker engine; publish port 8080 with -p, or use --health-cmd"
	if c := awaitHealth(t, r, r.start(t, spec).ID, ""); c.HealthReport != want {
		t.Errorf("the report is %q, want %q", c.HealthReport, want)
	}
}

func TestHealthByCommand(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	checked := r.derive(t, `HEALTHCHECK --interval=50ms --retries=1 CMD ["/tiny", "cat", "/other"]`)
	late := ready
	late.StartPeriod = api.Duration(time.Hour)
	rare := ready
	rare.Interval = api.Duration(time.Hour)
	for name, tt := range map[string]struct {
		image  string
		check  api.Healthcheck
		steps  []string
		want   runtime.Health
		report string
	}{
		"none":     {r.image, api.Healthcheck{}, []string{"sleep"}, "", ""},
		"passes":   {r.image, ready, []string{"touch", "/ready", "sleep"}, runtime.Healthy, ""},
		"early":    {r.image, rare, []string{"touch", "/ready", "sleep"}, runtime.Healthy, ""},
		"fails":    {r.image, ready, []string{"sleep"}, runtime.Unhealthy, "open /ready: no such file or directory"},
		"starting": {r.image, late, []string{"sleep"}, runtime.HealthStarting, ""},
		"missing": {
			r.image, api.Healthcheck{Test: []string{"CMD-SHELL", "true"}, Interval: ready.Interval, Retries: 1}, []string{"sleep"}, "",
			"the health check cannot run: the image has no /bin/sh",
		},
		"absent": {
			r.image, api.Healthcheck{Test: []string{"CMD", "curl", "localhost"}}, []string{"sleep"}, "",
			"the health check cannot run: the image has no curl",
		},
		"image":    {checked, api.Healthcheck{}, []string{"sleep"}, runtime.Unhealthy, "open /other: no such file or directory"},
		"replaced": {checked, ready, []string{"touch", "/ready", "sleep"}, runtime.Healthy, ""},
		"faster":   {checked, api.Healthcheck{Retries: 2}, []string{"touch", "/other", "sleep"}, runtime.Healthy, ""},
		"disabled": {checked, api.Healthcheck{Disable: true}, []string{"sleep"}, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			spec := r.spec(name, tt.steps...)
			spec.Image, spec.Check = tt.image, tt.check
			c := awaitHealth(t, r, r.start(t, spec).ID, tt.want)
			if !strings.HasSuffix(c.HealthReport, tt.report) ||
				tt.report == "" && tt.want != runtime.HealthStarting && c.HealthReport != "" {
				t.Errorf("the report is %q, want %q", c.HealthReport, tt.report)
			}
			r.stop(t, c.ID)
			if c, _ := drivertest.Find(t, r, c.ID); c.Health != "" || c.HealthReport != "" {
				t.Errorf("the ended container is %s (%s), want no health", c.Health, c.HealthReport)
			}
		})
	}
}

// Debian's ping needs a capability that Docker gives and orch does not. Its words do not say that.
func TestPingHint(t *testing.T) {
	for report, want := range map[string]bool{
		"exit code 126: sh: 1: ping: Operation not permitted":  true,
		"exit code 1: ping: permission denied (are you root?)": true,
		"exit code 1: ping: unknown host db":                   false,
		"exit code 1: open /data: permission denied":           false,
	} {
		if got := strings.Contains(docker.WithPingHint(report), "net-raw"); got != want {
			t.Errorf("%q: the hint is there: %v, want %v", report, got, want)
		}
	}
}

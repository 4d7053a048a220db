package docker_test

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
)

// TestLogConfig starts containers on an engine whose owner changes the configuration.
func TestLogConfig(t *testing.T) {
	t.Parallel()
	r, engine := secondRig(t, dockertest.SecondConfig{DaemonJSON: `{"log-opts":{"max-size":"100m","max-file":"5"}}`})
	drivertest.Watch(t, r)
	if out, err := engine.Inside(t.Context(), "ip", "link", "set", "lo", "up").CombinedOutput(); err != nil { // for syslog
		t.Fatalf("%v %s", err, out)
	}
	for i, tt := range []struct {
		name, daemon string
		driver       string
		options      map[string]string
		unreadable   string // part of the error of Logs, or "" if there is none
	}{
		{
			"a larger limit", `{"log-opts":{"max-size":"100m","max-file":"5"}}`, "json-file",
			map[string]string{"max-size": "100m", "max-file": "5"}, "",
		},
		{"nothing chosen", `{}`, "json-file", map[string]string{"max-size": "10m", "max-file": "3"}, ""},
		{
			"no limit, but labels", `{"log-opts":{"labels":"orch.task"}}`, "json-file",
			map[string]string{"max-size": "10m", "max-file": "3", "labels": "orch.task"}, "",
		},
		{"no logs", `{"log-driver":"none"}`, "none", nil, "keeps no logs: its log driver is none"},
		{
			"logs sent away", `{"log-driver":"syslog","log-opts":{"syslog-address":"udp://127.0.0.1:5140","cache-disabled":"true"}}`,
			"syslog", map[string]string{"syslog-address": "udp://127.0.0.1:5140", "cache-disabled": "true"}, "log driver syslog",
		},
	} {
		if i > 0 {
			engine.Stop()
			engine.Configure(tt.daemon)
			engine.Start()
		}
		for _, job := range []string{"first", "second"} { // the first one finds the settings out
			spec := r.spec(job, "out", "hello", "exit", "0")
			spec.Labels.Epoch = uint64(i + 1)
			c := r.run(t, spec)
			in := r.inspect(t, c.ID)
			if got := in.HostConfig.LogConfig; got.Type != tt.driver || !maps.Equal(got.Config, tt.options) {
				t.Errorf("%s: the log settings of the %s container are %+v, want %s with %v", tt.name, job, got, tt.driver, tt.options)
			}
			for _, tail := range []int{-1, 1} {
				var got []string
				err := r.Logs(t.Context(), c.ID, api.LogOptions{Tail: tail, Streams: []string{"stdout"}}, func(l api.LogLine) error {
					got = append(got, l.Line)
					return nil
				})
				if tt.unreadable == "" && (err != nil || strings.Join(got, " ") != "hello") {
					t.Errorf("%s: Logs = %q, %v, want what it wrote", tt.name, got, err)
				}
				if tt.unreadable != "" && (err == nil || !strings.Contains(err.Error(), tt.unreadable)) {
					t.Errorf("%s: Logs: %v, want that it %s", tt.name, err, tt.unreadable)
				}
			}
		}
	}
}

// TestLogConfigIsAskedOnce counts what the engine is asked to create.
func TestLogConfigIsAskedOnce(t *testing.T) {
	f := newFake(t)
	f.handle("POST /containers/create", http.StatusCreated, created)
	f.handle("POST /containers/"+fakeID+"/start", http.StatusNoContent, "")
	f.handle("DELETE /containers/"+fakeID, http.StatusNoContent, "")
	f.handle("GET /containers/"+fakeID+"/json", http.StatusOK,
		fmt.Sprintf(`{"Id":%q,"State":{"Status":"running"},"HostConfig":{"LogConfig":{"Type":"json-file"}},"Config":{"Labels":%s}}`,
			fakeID, labelsOf(node)))
	f.mux.HandleFunc("GET /events", noEvents)
	d := f.driver(t)
	creates := func(what string, want int) {
		t.Helper()
		f.forget()
		if _, err := d.Start(t.Context(), f.spec(), nil); err != nil {
			t.Fatalf("Start: %v", err)
		}
		if got := f.count("1.41 POST /containers/create"); got != want {
			t.Errorf("%s: %d containers were created, want %d", what, got, want)
		}
	}
	creates("without events", 2)
	creates("still without events", 2) // the engine may have restarted
	changes := drivertest.Watch(t, d)
	changes.Next("the events are there")
	creates("with events", 2)
	creates("with events, again", 1)
	changes.End()
	creates("after the events", 2)
}

func TestMissingLimits(t *testing.T) {
	type options = map[string]string
	for _, tt := range []struct {
		name       string
		has, wants container.LogConfig
	}{
		{
			"docker's default", container.LogConfig{Type: "json-file"},
			container.LogConfig{Type: "json-file", Config: options{"max-size": "10m", "max-file": "3"}},
		},
		{
			"a number of files without a size", container.LogConfig{Type: "json-file", Config: options{"max-file": "9"}},
			container.LogConfig{Type: "json-file", Config: options{"max-size": "10m"}},
		},
		{"no limit on purpose", container.LogConfig{Type: "json-file", Config: options{"max-size": "-1"}}, container.LogConfig{}},
		{"journald", container.LogConfig{Type: "journald", Config: options{"tag": "x"}}, container.LogConfig{}},
		{"an engine that does not say", container.LogConfig{}, container.LogConfig{}},
	} {
		if got := docker.MissingLimits(tt.has); got.Type != tt.wants.Type || !maps.Equal(got.Config, tt.wants.Config) {
			t.Errorf("%s: got %+v, want %+v", tt.name, got, tt.wants)
		}
	}
}

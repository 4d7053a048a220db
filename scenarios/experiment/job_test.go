package experiment_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/experiment"
)

var sandbox = experiment.Sandbox{Server: []string{"server"}, ServerPort: 9000, VolumePrefix: "run1-"}

// parseSteps parses a file whose steps are in YAML's flow style.
func parseSteps(steps string) (experiment.File, error) {
	return experiment.Parse("f", "question: x\nsteps: ["+steps+"]\n")
}

func TestRefusedJobs(t *testing.T) {
	for fields, want := range map[string]string{
		"replica: 2":       "spec: replica: ",
		"pull: sometimes":  "spec: pull: ",
		"replicas: 0":      "replicas must be at least 1",
		"priority: .nan":   "priority: must be an integer",
		"\n  user: [a]":    "f:3: run: spec: user: must be a string",
		"\n  user: !a b":   "f:3: run: spec: a value that starts with !",
		"privileged: true": "needs --allow privileged",
		"type: global, constraints: [node.hostname==n1]":                                                    "cannot have constraints",
		"volumes: [{type: bind, source: /srv, target: /d}]":                                                 "host path /srv is writable",
		"volumes: [{type: bind, source: /run/docker.sock, target: /d, read_only: true}]":                    "needs --allow engine-socket",
		"volumes: [{type: volume, source: data, target: /d, options: {o: bind, type: none, device: /srv}}]": "would write outside the lab",
	} {
		_, err := parseSteps("run: {spec: {name: db, image: x, " + fields + "}}")
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", fields, err, want)
		}
	}
}

func TestWholeJob(t *testing.T) {
	f, err := parseSteps(`run: {replicas: [1, 2], spec: {name: db, image: x, env: {A: b}, domains: [{name: db.example.org}], volumes: [
  {type: volume, source: data, target: /d}, {type: bind, source: /srv, target: /s, read_only: true}]}}`)
	testkit.Must(t, err)

	for i, c := range f.Cases() { // the second case shows that the first has not changed the file's job
		got := c.Steps[0].NewJob(sandbox)
		if got.Name != "db" || got.Replicas != i+1 || got.Env["A"] != "b" || !got.Domains[0].HTTP {
			t.Errorf("%s: got %+v, want db with %d replicas, its variable, and plain HTTP", c.Name, got, i+1)
		}
		if got.Volumes[0].Source != "run1-data" || got.Volumes[1].Source != "/srv" {
			t.Errorf("%s: got the volumes %+v, want run1-data and /srv", c.Name, got.Volumes)
		}
		if got, want := c.Allow(), []string{api.AllowHostMounts}; !slices.Equal(got, want) {
			t.Errorf("%s: the nodes allow %v, want %v", c.Name, got, want)
		}
	}
}

func TestPull(t *testing.T) {
	f, err := parseSteps("run: {name: web, image: x, pull: never}")
	testkit.Must(t, err)
	if got := f.Steps[0].NewJob(sandbox).Pull; got != "never" {
		t.Errorf("got pull %q, want never", got)
	}
}

func TestVisitedJobs(t *testing.T) {
	for _, tt := range []struct{ keys, url, command string }{
		{"", "http://web.lab.internal", "server 9000"},
		{"image: x", "http://web.lab.internal", ""},
		{"spec: {driver: process, command: [own], ports: [{published: 81}]}", "http://web.lab.internal", "own"},
		{"spec: {driver: process, domains: [{name: a.lan, path: /api, port: 82}]}", "http://a.lan/api", "server 82"},
		{"spec: {image: x, ports: [{target: 80, published: 83, mode: ingress}]}", "http://127.0.0.1:83", ""},
	} {
		f, err := parseSteps("run: {name: web, " + tt.keys + "}, visit: web")
		testkit.Must(t, err)
		job := f.Steps[0].NewJob(sandbox)
		testkit.Must(t, job.Validate())

		endpoint, _ := experiment.EndpointOf(job)
		if command := strings.Join(job.Command, " "); endpoint.URL != tt.url || command != tt.command {
			t.Errorf("%q: got %s and the command %q, want %s and %q", tt.keys, endpoint.URL, command, tt.url, tt.command)
		}
		if !slices.Contains(f.Measure, experiment.FailedRequests) {
			t.Errorf("%q: got the measures %q, want failed requests among them", tt.keys, f.Measure)
		}
	}
}

func TestSpecKeepsText(t *testing.T) {
	f, err := parseSteps("run: {spec: {name: db, image: x, env: {VERSION: 1.10}}}")
	if err != nil || f.Steps[0].Spec.Env["VERSION"] != "1.10" {
		t.Errorf("got %+v, %v, want VERSION=1.10", f.Steps, err)
	}
}

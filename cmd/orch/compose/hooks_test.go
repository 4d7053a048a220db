package compose_test

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

func TestHooks(t *testing.T) {
	p := planOf(t, `services:
  web:
    build: {dockerfile_inline: FROM scratch}
    hostname: web
    dns: [192.0.2.1]
    labels: {traefik.enable: "true"}
    environment: {A: service, B: service}
    ports: ["80:80"]
    volumes: ["data:/data", "logs:/logs", /cache]
    deploy: {replicas: 3}
    post_start: [{command: warm up, user: root, privileged: true, working_dir: /srv, environment: [C=hook]}]
    pre_start:
      - {command: migrate, environment: {B: step}, volumes: ["data:/data:ro"], x-orch-time-limit: 5m}
      - {image: busybox, command: chown, per_replica: true}
  web-a: {image: other}
volumes: {data: {}, logs: {}}
`)
	testkit.Must(t, p.Select([]string{"web"}))
	if len(p.Services) != 3 || len(p.Findings) != 1 || len(p.Findings[0].Also) > 0 {
		t.Fatalf("got %d services and %v, want 3 and one warning about dns", len(p.Services), p.Findings)
	}
	web, first, second := p.Services[0].Job, p.Services[1].Job, p.Services[2].Job
	warm := api.Hook{Command: []string{"warm", "up"}, User: "root", Privileged: true, WorkingDir: "/srv"}
	warm.Env = map[string]string{"C": "hook"}
	for what, c := range map[string]struct{ got, want any }{
		"post_start":   {web.PostStart, []api.Hook{warm}},
		"allowances":   {web.Access().Needs(), []string{api.AllowPrivileged}},
		"images":       {[]string{first.Image, first.Pull, second.Image, second.Pull}, []string{"shop-web", "never", "busybox", "missing"}},
		"variables":    {first.Env, map[string]string{"A": "service", "B": "step"}},
		"mounts":       {second.Volumes, web.Volumes},
		"written data": {first.BothWrite(web), "shop_logs"},
		"tasks":        {[]int{first.Replicas, second.Replicas}, []int{1, 3}},
		"once":         {first.Once(), true},
		"time limit":   {first.TimeLimit, api.Duration(5 * time.Minute)},
		"ways to it":   {len(first.Ports) + len(first.Hostname) + len(first.ContainerLabels), 0},
	} {
		if !reflect.DeepEqual(c.got, c.want) {
			t.Errorf("%s: got %v, want %v", what, c.got, c.want)
		}
	}
}

func TestJobs(t *testing.T) {
	p := planOf(t, `jobs:
  manual: {image: app, triggers: {manual: true}}
  other: {image: app, profiles: [other], triggers: {schedule: ["0 1 * * *"]}}
  sync:
    image: app
    triggers: {schedule: ["0 3 * * *", {cron: "0 9 * * 1", timezone: Europe/Paris}]}
`)
	var got []string
	for _, j := range p.Jobs() {
		got = append(got, fmt.Sprintf("%s,%s,%s,%t", j.Name, j.Schedule, j.TimeZone, j.Once()))
	}
	want := []string{"shop-sync,0 3 * * *,,false", "shop-sync-2,0 9 * * 1,Europe/Paris,false"}
	if !slices.Equal(got, want) || !slices.Equal(p.Disabled, []string{"shop-other"}) || len(p.Findings) > 0 {
		t.Errorf("got %q without %q, and %v; want %q without shop-other", got, p.Disabled, p.Findings, want)
	}
}

func TestStepMountsACopy(t *testing.T) {
	dir := write(t, "compose.yaml", webWith("pre_start: [{command: x, volumes: ['data@copy:/data:ro']}]")+"volumes: {data: {}}\n")

	var got []string
	for _, job := range compose.Make(read(t, dir, compose.Source{})).Jobs() {
		for _, mount := range job.Volumes {
			got = append(got, job.Name+" "+mount.Type+" "+mount.Source)
		}
	}
	if want := []string{"shop-web-pre-start copy shop_data"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFaultsOfHooksAndJobs(t *testing.T) {
	const web, job = "services:\n  web:\n    image: app\n    ", "jobs:\n  sync:\n    image: app\n    "
	const daily = "triggers: {schedule: ['0 3 * * *']}\n    "
	for content, want := range map[string]string{
		web + "pre_stop: [{command: x, working_dir: srv}]":                      ":4: services.web.pre_stop.0.working_dir: ",
		web + "pre_start:\n    - command: x\n    - {volumes: ['none:/a']}":      ":6: services.web.pre_start.1.volumes: refers to undefined volume",
		web + "pre_start: [{command: x}]\n  web-pre-start: {image: app}":        "requires the name web-pre-start",
		web + "pre_start: [{per_replica: true}]\n    deploy: {mode: global}":    "a global service",
		job + "triggers: {schedule: [{cron: '0 3 * * *', concurrency: queue}]}": ":4: jobs.sync.triggers.schedule.0.concurrency: not supported",
		job + daily + "use_api_socket: true":                                    ":5: jobs.sync.use_api_socket: not supported",
		job + daily + "secrets: [none]":                                         ":5: jobs.sync.secrets",
		job + daily + "depends_on: [sync]":                                      "cycle",
	} {
		p, err := load(t, write(t, "compose.yaml", content), compose.Source{})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(compose.Make(p).Findings)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s\ngot %s, want %q", content, got, want)
		}
	}
}

func TestServiceOfAProfileGetsItsEnvFile(t *testing.T) {
	dir := write(t, "compose.yaml", "services: {tools: {image: app, profiles: [debug], env_file: tools.env}}")
	testkit.Must(t, os.WriteFile(filepath.Join(dir, "tools.env"), []byte("A=1"), 0o644))
	if got := compose.Make(read(t, dir, compose.Source{Services: []string{"tools"}})).Services[0].Job.Env["A"]; got != "1" {
		t.Errorf("got A=%q, want 1", got)
	}
}

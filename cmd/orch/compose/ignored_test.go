package compose_test

import (
	"fmt"
	"strings"
	"testing"
)

// TestKeysWithAnEffectInComposeWarn wants a warning for each value that orch does not follow, and none for the others.
func TestKeysWithAnEffectInComposeWarn(t *testing.T) {
	for _, tt := range []struct{ service, top, want string }{
		{"depends_on: {db: {condition: service_started, restart: true}}", "", ""},
		{"deploy: {rollback_config: {parallelism: 0}}", "", "services.web.deploy.rollback_config"},
		{"networks: {default: {use_service_name_alias: true}}", "", ""},
		{"networks: {default: {gw_priority: 1}}", "", "services.web.networks.default.gw_priority"},
		{"build: {dockerfile_inline: FROM scratch, cache_to: [type=inline]}", "", "services.web.build.cache_to"},
		{"x-ports: ['shop.example.org:80/https']", "", "services.web.x-ports"},
		{"x-ports: ['shop.example.org:80/https'], x-orch-domains: ['shop.example.org:80']", "", ""},
		{"", "networks: {default: {enable_ipv4: true}}", ""},
		{"", "networks: {default: {attachable: true}}", "networks.default.attachable"},
		{"volumes: ['data:/data']", "volumes: {data: {labels: {backup: daily}}}", "volumes.data.labels"},
	} {
		var keys []string
		for _, f := range planOf(t, "services:\n  db: {image: db}\n  web: {image: web, "+tt.service+"}\n"+tt.top).Findings {
			if strings.HasPrefix(f.Text, "ignored: ") {
				keys = append(keys, f.Key)
			}
		}
		if got := strings.Join(keys, " "); got != tt.want {
			t.Errorf("%s%s: got warnings of %q, want %q", tt.service, tt.top, got, tt.want)
		}
	}
}

func TestValuesThatChangeTheResultAreRefused(t *testing.T) {
	const (
		bind     = "volumes: [{type: bind, source: /run/x, target: /x, bind: {%s}}]"
		schedule = "jobs: {dump: {image: x, triggers: {schedule: [{cron: '0 3 * * *', %s}]}}}"
		icc      = "com.docker.network.bridge.enable_icc"
	)
	for _, tt := range []struct{ service, top, want string }{
		{"networks: {default: {use_service_name_alias: false}}", "", "services.web.networks.default.use_service_name_alias"},
		{"", "networks: {default: {enable_ipv4: false}}", "networks.default.enable_ipv4"},
		{"", "networks: {unused: {enable_ipv4: false}}", ""},
		{"", "networks: {default: {driver_opts: {" + icc + ": 'false'}}}", "networks.default.driver_opts." + icc},
		{"", "networks: {default: {driver_opts: {" + icc + ": 'true'}}}", ""},
		{fmt.Sprintf(bind, "recursive: disabled"), "", "services.web.volumes.0.bind.recursive"},
		{fmt.Sprintf(bind, "recursive: enabled"), "", ""},
		{"deploy: {restart_policy: {delay: 5m}}", "", ""},
		{"deploy: {restart_policy: {condition: any, delay: 24h}}", "", "services.web.deploy.restart_policy.delay"},
		{"logging: {driver: gelf}", "", "services.web.logging.driver"},
		{"domainname: example.org", "", "services.web.domainname"},
		{"security_opt: [seccomp=./sec.json]", "", "services.web.security_opt.0"},
		{"security_opt: ['apparmor:strict']", "", "services.web.security_opt.0"},
		{"security_opt: ['seccomp:unconfined', apparmor=docker-default, label=disable]", "", ""},
		{"", fmt.Sprintf(schedule, "concurrency: queue"), "jobs.dump.triggers.schedule.0.concurrency"},
		{"", fmt.Sprintf(schedule, "missed_fires: skip"), "jobs.dump.triggers.schedule.0.missed_fires"},
		{"", fmt.Sprintf(schedule, "concurrency: forbid, missed_fires: one"), ""},
	} {
		var keys []string
		for _, f := range planOf(t, "services:\n  db: {image: db}\n  web: {image: web, "+tt.service+"}\n"+tt.top).Refused() {
			keys = append(keys, f.Key)
		}
		if got := strings.Join(keys, " "); got != tt.want {
			t.Errorf("%s%s: got refusals of %q, want %q", tt.service, tt.top, got, tt.want)
		}
	}
}

func TestMountOptionsAndUnsetVariables(t *testing.T) {
	job := planOf(t, `
services:
  web:
    image: web
    environment: [NOT_SET_ANYWHERE, EMPTY=]
    volumes: ["/:/host:ro,rslave", "/run/x:/x:rprivate", "data:/data:nocopy", "data:/filled"]
volumes: {data: }
`).Services[0].Job

	got := fmt.Sprint(job.UnsetEnv, job.NoCopy, job.Propagation)
	if want := "[NOT_SET_ANYWHERE] [/data] map[/host:rslave]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestTimeZoneOfASchedule(t *testing.T) {
	for keys, want := range map[string]string{
		"environment: {TZ: America/Los_Angeles}":                        "America/Los_Angeles",
		"environment: {TZ: America/Los_Angeles}, x-orch-time-zone: UTC": "UTC",
		"environment: {TZ: Etc/UTC}":                                    "",
		"environment: {TZ: 'CET-1CEST'}":                                "",
		"environment: [TZ=]":                                            "",
	} {
		job := planOf(t, "services: {dump: {image: x, x-orch-schedule: '@daily', "+keys+"}}").Services[0].Job
		if job.TimeZone != want {
			t.Errorf("%s: got the zone %q, want %q", keys, job.TimeZone, want)
		}
	}
}

func TestSwarmCronjobLabelsGetAHint(t *testing.T) {
	got := fmt.Sprint(planOf(t, "services: {dump: {image: x, deploy: {replicas: 0, labels: ['swarm.cronjob.schedule=@daily']}}}").Warnings())
	if want := "use x-orch-schedule"; !strings.Contains(got, want) {
		t.Errorf("got %s, want %q", got, want)
	}
}

func TestResetRemovesAListedVariable(t *testing.T) {
	job := planOf(t, `
services: {web: {image: web, environment: [A=1, B=2]}}
---
services: {web: {environment: {A: !reset null}}}
`).Services[0].Job

	if got, want := fmt.Sprint(job.Env, job.UnsetEnv), "map[B:2] []"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestScheduledRunsIgnoreOtherJobs(t *testing.T) {
	const (
		nightly = "x-orch-schedule: '0 3 * * *'"
		cron    = "triggers: {schedule: [{cron: '0 3 * * *'}]}"
		after   = "depends_on: {dump: {condition: service_completed_successfully}}"
	)
	for _, tt := range []struct{ file, want string }{
		{"services: {dump: {image: x, " + nightly + "}, send: {image: x, " + nightly + ", " + after + "}}", "services.send.depends_on.dump"},
		{"jobs: {dump: {image: x, " + cron + "}, send: {image: x, " + cron + ", " + after + "}}", "jobs.send.depends_on.dump"},
		{"services: {dump: {image: x, " + nightly + "}}\njobs: {send: {image: x, " + cron + ", " + after + "}}", "jobs.send.depends_on.dump"},
		{"services: {dump: {image: x}, send: {image: x, " + nightly + ", " + after + "}}", ""},
	} {
		var keys []string
		for _, f := range planOf(t, tt.file).Findings {
			if strings.HasPrefix(f.Text, "ignored for scheduled runs") {
				keys = append(keys, f.Key)
			}
		}
		if got := strings.Join(keys, " "); got != tt.want {
			t.Errorf("%s: got warnings of %q, want %q", tt.file, got, tt.want)
		}
	}
}

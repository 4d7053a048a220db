package compose_test

import (
	"strings"
	"testing"
)

// TestKeysWithAnEffectInComposeWarn wants a warning for each value that orch does not follow, and none for the others.
func TestKeysWithAnEffectInComposeWarn(t *testing.T) {
	const restarts = "depends_on: {db: {condition: service_started, restart: true}}"
	for _, tt := range []struct{ service, top, want string }{
		{restarts, "", "services.web.depends_on.db.restart"},
		{restarts + ", links: [db]", "", "services.web.depends_on.db.restart"},
		{restarts + ", network_mode: 'service:db'", "", ""},
		{"depends_on: [db]", "", ""},
		{"links: ['db:sql']", "", ""},
		{"deploy: {rollback_config: {parallelism: 0}}", "", "services.web.deploy.rollback_config"},
		{"networks: {default: {use_service_name_alias: false}}", "", "services.web.networks.default.use_service_name_alias"},
		{"networks: {default: {use_service_name_alias: true}}", "", ""},
		{"networks: {default: {gw_priority: 1}}", "", "services.web.networks.default.gw_priority"},
		{"build: {dockerfile_inline: FROM scratch, cache_to: [type=inline]}", "", "services.web.build.cache_to"},
		{"x-ports: ['shop.example.org:80/https']", "", "services.web.x-ports"},
		{"x-ports: ['shop.example.org:80/https'], x-orch-domains: ['shop.example.org:80']", "", ""},
		{"", "networks: {default: {enable_ipv4: false}}", "networks.default.enable_ipv4"},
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
